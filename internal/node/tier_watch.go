package node

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	evictionSampleEvery = 10 * time.Second
	// spaceSamples is how many samples of the free disk space the estimate of a full disk uses: ten minutes.
	spaceSamples = 60
)

// evictionWatch remembers how long partitions have waited for eviction, and how fast the disk fills. It is safe for
// concurrent use.
type evictionWatch struct {
	mu    sync.Mutex
	waits map[kafka.TopicIDPartition]evictionWait
	space []spaceSample // space is sorted oldest first.
}

// evictionWait says that segments have waited since the time `since`, while the local log began at localStart.
type evictionWait struct {
	since      time.Time
	localStart kafka.Offset
}

// spaceSample has the bytes that could be written at a time before the broker would refuse writes.
type spaceSample struct {
	at   time.Time
	room int64
}

// watchEvictions samples the waits for eviction and the free disk space until ctx ends.
func (n *Node) watchEvictions(ctx context.Context) {
	for clock.Wait(ctx, n.o.Env.Clock, evictionSampleEvery, nil) {
		waiting := map[kafka.TopicIDPartition]kafka.Offset{}
		for _, p := range n.ledTiered(n.quorum.Image()) {
			if n.broker.Eviction(p).Bytes > 0 {
				waiting[p.ID()] = p.Offsets().LocalStart
			}
		}
		if n.mirrors.IsPacing() { // The copy will wait, so its rate does not say when the disk is full.
			n.evictions.forgetSpace()
		}
		free, _ := n.dir.Space()
		n.evictions.sample(spaceSample{at: n.o.Env.Clock.Now(), room: free - n.dir.Wanted()}, waiting)
	}
}

// sample takes the local starts of the partitions that wait for eviction. A busy partition always has segments that
// wait, so a wait begins anew whenever the local start rises.
func (w *evictionWatch) sample(s spaceSample, waiting map[kafka.TopicIDPartition]kafka.Offset) {
	w.mu.Lock()
	defer w.mu.Unlock()
	waits := make(map[kafka.TopicIDPartition]evictionWait, len(waiting))
	for id, start := range waiting {
		wait, known := w.waits[id]
		if !known || start != wait.localStart {
			wait = evictionWait{since: s.at, localStart: start}
		}
		waits[id] = wait
	}
	w.waits, w.space = waits, append(w.space[max(0, len(w.space)+1-spaceSamples):], s)
}

func (w *evictionWatch) forgetSpace() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.space = nil
}

// waited returns how long a partition has waited without evicting anything, or 0.
func (w *evictionWatch) waited(id kafka.TopicIDPartition, now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if wait, known := w.waits[id]; known {
		return now.Sub(wait.since)
	}
	return 0
}

// fullIn estimates when the broker will refuse writes. It returns 0 if that is not expected within a year.
func (w *evictionWatch) fullIn() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.space) == 0 {
		return 0
	}
	first, last := w.space[0], w.space[len(w.space)-1]
	if last.room <= 0 {
		return time.Second
	}
	if last.room >= first.room {
		return 0
	}
	left := float64(last.at.Sub(first.at)) * float64(last.room) / float64(first.room-last.room)
	if left > float64(365*24*time.Hour) {
		return 0
	}
	return max(time.Second, time.Duration(left))
}

// evictionWaitMax returns the longest healthy wait for eviction, which is the highest healthy age of the newest verified
// restore point. The limit is a minute if the disk will be full before a further restore point can be read back.
func evictionWaitMax(a config.Archive, fullIn time.Duration) time.Duration {
	if fullIn > 0 && fullIn < a.Interval+a.Settle {
		return archivecall.FailureGrace
	}
	return 4*a.Interval + a.Settle + archivecall.FailureGrace
}
