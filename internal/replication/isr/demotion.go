package isr

import (
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

// shrinkFloor is the minimum number of replicas that remain when the leader shrinks the ISR to exclude a demoted or
// unreachable replica, even if min ISR is lower.
const shrinkFloor = 2

// Demotion identifies a slow or unreachable broker that stays in the ISR only while it is needed. A Demotion is
// immutable.
type Demotion struct {
	Broker kafka.BrokerID
	// Kept is true if the metadata gives a reason to keep the replica in the ISR, such as its rack.
	Kept bool
	// Departing lists brokers that are about to leave the ISR.
	Departing []kafka.BrokerID
}

// IsDemoted reports whether the given replica's broker is demoted.
func (l *Leader) IsDemoted(id kafka.BrokerID) bool {
	return l.demotion != nil && l.demotion.Broker == id
}

// shouldShrinkOut reports whether the leader should shrink the ISR to exclude r, or not expand it to include r,
// regardless of lag. That is the case if r is demoted or unreachable and enough other replicas stay in sync.
//
// Leader.propose makes every ISR shrink and expand decision. It also shrinks the ISR when a follower lags, and
// expands it when Leader.joins accepts a follower.
func (l *Leader) shouldShrinkOut(r *replica, now time.Time) bool {
	unwanted := l.IsDemoted(r.id) && !l.demotion.Kept || slices.Contains(l.unreached, r.id)
	if !unwanted || r.id == l.self {
		return false
	}
	others := 0
	for i := range l.replicas {
		o := &l.replicas[i]
		lags := o.id != l.self && l.trailOf(o).behind(l.end, now, l.lagMax)
		if o != r && o.committed && o.candidate && !lags && l.staysInISR(o.id) {
			others++
		}
	}
	return others >= max(l.minISR, shrinkFloor)
}

// staysInISR reports whether the leader can rely on this replica to remain in the ISR when it shrinks the ISR to
// exclude another replica.
func (l *Leader) staysInISR(id kafka.BrokerID) bool {
	return !slices.Contains(l.unreached, id) && (l.demotion == nil || !slices.Contains(l.demotion.Departing, id))
}

// expandWindow returns how recently r must have been caught up for the leader to expand the ISR with it, and how
// long the high watermark may wait for r. A demoted replica gets longer than joinMax: with a disk latency of 500 ms
// it is always two seconds behind, and would otherwise rejoin only after writes were rejected.
func (l *Leader) expandWindow(r *replica) time.Duration {
	if l.IsDemoted(r.id) {
		return l.lagMax / 2
	}
	return l.joinMax()
}
