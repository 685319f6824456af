package quorum

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// After each start, a sole voter asks every known broker how much metadata that broker has committed, and retries
// until it gets a reply. If a broker has committed entries that the voter lacks, the voter's data directory is an
// older copy. See fork_check.go for the observer's side.
const (
	// observerCheckWait is the longest time that a sole voter's startup waits for replies from brokers that it has
	// just reached. Startup does not wait for other brokers.
	observerCheckWait = time.Second
	// staleStopWindow is how long after startup a sole voter stops itself on finding that its directory is an older
	// copy. Later, each side may have records that the other lacks, so the voter only reports the fork and the
	// operator decides.
	staleStopWindow  = 30 * time.Second
	observerRetryMin = 50 * time.Millisecond
	observerRetryMax = time.Second
)

// observerCheck is the state of a sole voter's startup check that no observer has committed metadata that the voter
// lacks.
type observerCheck struct {
	blocksStart bool // blocksStart is true while startup waits for the check; see IsCompared.
	// ahead holds the operator message for each observer that has metadata that this voter lacks.
	ahead map[kafka.BrokerID]string
}

// forkMessage returns the operator message about an observer that is ahead of this voter, or "" if there is none.
func (v *observerCheck) forkMessage() string {
	if len(v.ahead) == 0 {
		return ""
	}
	return v.ahead[slices.Min(slices.Collect(maps.Keys(v.ahead)))]
}

// checkObservers compares this sole voter's log with every observer's log, and returns when all checks are settled.
// `opened` is where the local log ended at startup.
func (q *Quorum) checkObservers(ctx context.Context, opened kafka.Offset) {
	var others []kafka.BrokerID
	if q.call(ctx, func(c *core) { others = c.observersOfSelf() }) != nil {
		return
	}
	var all sync.WaitGroup
	began := q.o.Env.Clock.Now()
	var awaited []chan struct{}
	for _, node := range others {
		asked := make(chan struct{})
		if slices.Contains(q.o.Sources, node) {
			awaited = append(awaited, asked)
		}
		all.Go(func() {
			settled := q.checkObserver(ctx, node, opened, began)
			close(asked)
			for pause := observerRetryMin; !settled && ctx.Err() == nil; pause = min(2*pause, observerRetryMax) {
				q.wait(ctx, pause)
				settled = q.checkObserver(ctx, node, opened, began)
			}
		})
	}
	waiting, cancel := clock.Within(ctx, q.o.Env.Clock, observerCheckWait)
	defer cancel()
	for _, asked := range awaited {
		select {
		case <-asked:
		case <-waiting.Done():
		}
	}
	_ = q.call(ctx, func(c *core) { c.canvass.blocksStart = false }) // The call fails only if the quorum has stopped.
	all.Wait()
}

// observersOfSelf returns the other registered brokers if this member is the sole voter, and nil otherwise.
func (c *core) observersOfSelf() (list []kafka.BrokerID) {
	if !c.store.membership.isAlone(c.id) {
		return nil
	}
	for _, b := range c.image.Brokers() {
		if b.ID != c.o.Self && !b.IsExpected() {
			list = append(list, b.ID)
		}
	}
	return list
}

// checkObserver pulls an observer's metadata log from `opened`, or from the observer's last entry if that is
// earlier, and compares it with the local log. It reports whether the observer needs no further check.
func (q *Quorum) checkObserver(ctx context.Context, node kafka.BrokerID, opened kafka.Offset, began time.Time) (settled bool) {
	// Every member has the first entry only in its snapshot, so this pull returns immediately. The first piece of
	// the snapshot is enough to learn the committed offset.
	from := kafka.Offset(foundingIndex)
	p, err := q.o.Puller.Pull(ctx, node, from, 0)
	if err == nil && p.Committed > from {
		from = min(opened, p.Committed-1)
		p, err = q.pullWhole(ctx, node, from, pullTimeoutMax)
	}
	early := q.o.Env.Clock.Since(began) < staleStopWindow
	callErr := q.call(ctx, func(c *core) {
		// The observer was removed, or there are other voters now, so it may rightly be ahead.
		if !slices.Contains(c.observersOfSelf(), node) {
			delete(c.canvass.ahead, node)
			settled = true
		} else if err == nil {
			settled = c.compareObserver(node, from, p, early)
		}
	})
	return callErr == nil && settled
}

// compareObserver reports whether the local log has everything in an observer's reply. If entries are missing, it
// stops this member when `early` is true, and otherwise logs an error.
func (c *core) compareObserver(node kafka.BrokerID, from kafka.Offset, p Pulled, early bool) bool {
	h, err := c.logView()
	if err == nil {
		err = h.checkContains(from, p)
	}
	if err == nil {
		delete(c.canvass.ahead, node)
	}
	if !isFork(err) {
		return err == nil
	}
	lacks := fmt.Errorf("broker %d has committed metadata that is not here (%w)", node, err)
	older := fmt.Errorf("this directory of the only controller is an older copy: %w. %s", lacks, recoveryAdvice(c.o.Self, node))
	switch leader := p.Leader(); {
	case early && leader != kafka.NoBroker && leader != c.o.Self: // The cluster has since moved on to other voters.
		c.failed = c.rolledBack(lacks)
	case early:
		c.failed = older
	case c.canvass.ahead[node] == "":
		c.o.Log.Error(older.Error())
		c.canvass.ahead[node] = older.Error()
	}
	return false
}
