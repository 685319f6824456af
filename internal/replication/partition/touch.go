package partition

import (
	"time"

	"holdfast/internal/protocol/kafka"
)

// A follower is out of touch when its leader's answer is overdue by OutOfTouchAfter. A leader sends it no more consumers
// after InTouchWithin. That is shorter, so that a consumer whom the follower has sent back is not sent there again.
const (
	OutOfTouchAfter = 5 * time.Second
	InTouchWithin   = 2 * time.Second
)

// SetOutOfTouch says whether this follower has stopped hearing from its leader.
func (p *Partition) SetOutOfTouch(out bool) {
	var a after
	p.mu.Lock()
	defer p.release(&a)
	p.mu.outOfTouch = out
	p.wakeStrandedLocked(&a)
}

// SendsBackTo is the leader to which this follower sends the consumers that it has no more records for. It is NoBroker where they
// may wait here: the replica is in the ISR and hears from its leader, or it is no follower.
func (p *Partition) SendsBackTo() kafka.BrokerID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isStrandedLocked() {
		return kafka.NoBroker
	}
	return p.mu.following.leader
}

// isStrandedLocked reports whether this follower may not learn of new records in time.
func (p *Partition) isStrandedLocked() bool {
	return p.mu.role == follows && (p.mu.outOfTouch || !p.mu.following.inSync)
}

// wakeStrandedLocked ends the wait of consumers without a session. Those with one hear of the partition's new face.
func (p *Partition) wakeStrandedLocked(a *after) {
	if p.isStrandedLocked() {
		a.wake = p.mu.readers.TakeAll(a.wake)
	}
}
