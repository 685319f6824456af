package archivestore

import "sync"

// readsAtOnce is the number of parallel store requests. Parallelism hides the latency of S3, about 30 ms per
// request.
const readsAtOnce = 8

// inBackground calls `do` in a new goroutine. The caller must wait for its result.
func inBackground(do func()) { go do() }

// callGroup runs a limited number of calls at a time. It is safe for concurrent use.
type callGroup struct {
	running chan struct{}
	group   sync.WaitGroup
}

func newCallGroup(limit int) *callGroup { return &callGroup{running: make(chan struct{}, limit)} }

// startIf waits until the group has room. If `isWanted` then returns true, it calls `do` in a new goroutine. It reports
// whether it has done so.
func (g *callGroup) startIf(isWanted func() bool, do func()) bool {
	if g.running <- struct{}{}; !isWanted() {
		<-g.running
		return false
	}
	g.group.Go(func() {
		do()
		<-g.running
	})
	return true
}

// wait returns when all calls have ended.
func (g *callGroup) wait() { g.group.Wait() }
