package partition

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

// A follower has lost contact when its leader's fetch response is overdue by OutOfTouchAfter. The leader stops
// choosing a silent follower as the preferred read replica after InTouchWithin. The leader's limit is shorter, so
// that a consumer that the follower redirected to the leader is not sent back.
const (
	OutOfTouchAfter = 5 * time.Second
	InTouchWithin   = 2 * time.Second
)

// SetOutOfTouch records whether this follower has stopped getting fetch responses from its leader.
func (p *Partition) SetOutOfTouch(out bool) {
	var a after
	p.mu.Lock()
	defer p.release(&a)
	p.mu.outOfTouch = out
	p.wakeRedirectedLocked(&a)
}

// RedirectTarget returns the leader to which this follower redirects consumers that have read all of its records.
// It returns NoBroker if consumers may wait here, because the replica is in the ISR and in contact with its leader,
// or is not a follower.
func (p *Partition) RedirectTarget() kafka.BrokerID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.mustRedirectLocked() {
		return kafka.NoBroker
	}
	return p.mu.following.leader
}

// FollowedLeader returns the leader of this follower, or NoBroker if the replica is not a follower.
func (p *Partition) FollowedLeader() kafka.BrokerID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != follows {
		return kafka.NoBroker
	}
	return p.mu.following.leader
}

// mustRedirectLocked reports whether this replica is a follower that may not get new records promptly, because it
// is out of the ISR or has lost contact with its leader.
func (p *Partition) mustRedirectLocked() bool {
	return p.mu.role == follows && (p.mu.outOfTouch || !p.mu.following.inSync)
}

// wakeRedirectedLocked wakes the waiting consumer fetches that have no fetch session, if they must be redirected to
// the leader. Fetch sessions are notified as subscribers.
func (p *Partition) wakeRedirectedLocked(a *after) {
	if p.mustRedirectLocked() {
		a.wake = p.mu.readers.TakeAll(a.wake)
	}
}
