package partition

// A leader's wait for a follower begins when the leader itself holds a write, and ends when that follower does. To hold
// means to have on stable storage, or at all in page-cache mode. The wait therefore includes neither the leader's own
// fsync nor the time of any other follower, and it is zero if the follower was first. It does not depend on whether the
// records were pushed or fetched.

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/latency"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
)

// FollowerWaits has a histogram for each broker that the leaders on this broker have waited for. The zero value is
// ready to use, and it is safe for concurrent use.
type FollowerWaits struct {
	mu sync.Mutex // mu is held to replace the map, which is never changed in place.
	of atomic.Pointer[map[kafka.BrokerID]*latency.Histogram]
}

// All returns the histograms by follower. The caller must not change the map.
func (w *FollowerWaits) All() map[kafka.BrokerID]*latency.Histogram {
	if all := w.of.Load(); all != nil {
		return *all
	}
	return nil
}

// Forget drops the histograms of the brokers that have been removed from the cluster.
func (w *FollowerWaits) Forget(isRemoved func(kafka.BrokerID) bool) {
	for id := range w.All() {
		if isRemoved(id) {
			w.change(func(all map[kafka.BrokerID]*latency.Histogram) { delete(all, id) })
		}
	}
}

func (w *FollowerWaits) observe(follower kafka.BrokerID, d time.Duration) {
	h := w.All()[follower]
	if h == nil {
		w.change(func(all map[kafka.BrokerID]*latency.Histogram) {
			if all[follower] == nil {
				all[follower] = new(latency.Histogram)
			}
			h = all[follower]
		})
	}
	h.Observe(d)
}

func (w *FollowerWaits) change(edit func(map[kafka.BrokerID]*latency.Histogram)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := map[kafka.BrokerID]*latency.Histogram{}
	maps.Copy(next, w.All())
	edit(next)
	w.of.Store(&next)
}

// waitTimer times one leadership's waits for its followers. It times one write per follower at once: when that wait
// ends, it continues with the newest write that the leader holds. Its memory is thus fixed, and no stall is missed.
type waitTimer struct {
	into      *FollowerWaits
	self      kafka.BrokerID
	held      kafka.Offset // held is the end of what the leader holds, since the time heldAt.
	heldAt    time.Time
	followers []timedFollower
}

// timedFollower is the latest wait for one follower.
type timedFollower struct {
	id        kafka.BrokerID
	isWaiting bool
	end       kafka.Offset // The wait ends when the follower holds everything below end.
	since     time.Time
}

// assignWaitsLocked has the waits for the replicas of the leadership timed. A replica leaves only with the leader epoch.
func (p *Partition) assignWaitsLocked() {
	replicas := p.mu.term.Replicas
	if p.outward.totals == nil || len(replicas) < 2 {
		return
	}
	if p.mu.waits == nil {
		held, _ := p.mu.lead.Holds(p.self)
		p.mu.waits = &waitTimer{into: &p.outward.totals.FollowerWaits, self: p.self, held: held}
	}
	t := p.mu.waits
	for _, id := range replicas {
		if id != p.self && !slices.ContainsFunc(t.followers, func(f timedFollower) bool { return f.id == id }) {
			t.followers = append(t.followers, timedFollower{id: id, end: t.held})
		}
	}
}

// update ends and begins waits after an event of the leader. The timer may be nil.
func (t *waitTimer) update(lead *isr.Leader, now time.Time) {
	if t == nil {
		return
	}
	if held, _ := lead.Holds(t.self); held > t.held {
		t.held, t.heldAt = held, now
	}
	for i := range t.followers {
		f := &t.followers[i]
		if !f.isWaiting && f.end == t.held {
			continue
		}
		held, isAwaited := lead.Holds(f.id)
		if f.isWaiting && (held >= f.end || !isAwaited) { // A follower that leaves the ISR has delayed the write until now.
			t.into.observe(f.id, now.Sub(f.since))
			f.isWaiting = false
		}
		if f.isWaiting || f.end == t.held {
			continue
		}
		f.end, f.since = t.held, t.heldAt
		f.isWaiting = isAwaited && held < f.end
		if isAwaited && !f.isWaiting {
			t.into.observe(f.id, now.Sub(f.since))
		}
	}
}
