package fetcher

import (
	"time"

	"holdfast/internal/replication/partition"
)

// contactCheckInterval is how often the fetcher looks for follower replicas that no longer get responses from their
// leader.
const contactCheckInterval = time.Second

// leaderContact tracks which local follower replicas get fetch responses from one leader. Only complete responses
// count, because a network that drops large packets delivers requests but never the records. It is guarded by
// leader.mu.
type leaderContact struct {
	// lastResponse is the time of the fetch session's last response, which counts for all partitions in the
	// session.
	lastResponse time.Time
	silent       bool // silent is true if the last response is too old and the partitions have been notified.
	// outside maps each follower replica that is not in the fetch session to the time at which it left.
	outside map[*follower]time.Time
}

// leftSession records that a follower replica is waiting outside the fetch session.
func (t *leaderContact) leftSession(n *follower, now time.Time) {
	if _, known := t.outside[n]; !known {
		t.outside[n] = now
	}
}

// gotResponse records that a follower replica has applied a fetch response.
func (t *leaderContact) gotResponse(n *follower) {
	delete(t.outside, n)
	n.setOutOfTouch(t.silent)
}

func (n *follower) setOutOfTouch(out bool) {
	if n.outOfTouch != out {
		n.outOfTouch = out
		n.p.SetOutOfTouch(out)
	}
}

// checkContactLocked tells each partition whether it has lost contact with the leader. It visits the partitions in
// the fetch session only when the whole session goes silent or recovers.
func (l *leader) checkContactLocked(now time.Time) {
	t, limit := &l.mu.touch, l.f.o.Wait+partition.OutOfTouchAfter
	if silent := now.Sub(t.lastResponse) > limit; silent != t.silent {
		t.silent = silent
		for _, n := range l.mu.followers {
			n.setOutOfTouch(silent)
		}
	}
	for n, since := range t.outside {
		n.setOutOfTouch(t.silent || now.Sub(since) > limit)
	}
}

func (f *Fetcher) checkContact() {
	for _, l := range f.sessions() {
		l.mu.Lock()
		l.checkContactLocked(l.clock().Now())
		l.mu.Unlock()
	}
}
