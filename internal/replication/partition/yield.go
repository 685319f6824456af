package partition

import (
	"sync"
	"sync/atomic"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Yields is the set of partition leaderships that this broker has agreed to hand over. In these, acks=1 waits for
// the ISR like acks=all, because the next leader is only guaranteed to have the committed records. The set is kept
// per broker, because the request may name a partition that the local metadata does not have yet. A nil *Yields is
// empty.
type Yields struct {
	used atomic.Bool
	// epochs maps a kafka.TopicIDPartition to the highest yielded kafka.LeaderEpoch. All earlier epochs count as
	// yielded too.
	epochs sync.Map
}

// Add records that the broker agrees to hand over this leadership, and reports whether the entry is new. It must
// not be called concurrently.
func (y *Yields) Add(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) (isNew bool) {
	if y.has(id, epoch) {
		return false
	}
	y.used.Store(true)
	y.epochs.Store(id, epoch)
	return true
}

// Withdraw undoes an Add. It may be used only if the agreement has not been reported to the controller.
func (y *Yields) Withdraw(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) {
	y.epochs.CompareAndDelete(id, epoch)
}

// ForgetEnded removes the partition's entry if the yielded leader epoch is older than `epoch`.
func (y *Yields) ForgetEnded(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) {
	if !y.used.Load() {
		return
	}
	if yielded, has := y.epochs.Load(id); has && yielded.(kafka.LeaderEpoch) < epoch {
		y.epochs.CompareAndDelete(id, yielded)
	}
}

func (y *Yields) has(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) bool {
	if y == nil || !y.used.Load() {
		return false
	}
	yielded, has := y.epochs.Load(id)
	return has && yielded.(kafka.LeaderEpoch) >= epoch
}

// effectiveWaitLocked returns what a produce request must wait for. It upgrades acks=1 to a wait for the ISR if the
// broker has agreed to hand over this leadership.
func (p *Partition) effectiveWaitLocked(requested Wait) Wait {
	if requested == WaitLocal && p.outward.yields.has(p.id, p.mu.epoch) {
		return WaitISR
	}
	return requested
}

// presumeWeakLocked runs when this replica becomes leader. If the topic allows acks=1, it assumes that any existing
// record may have been acknowledged by one replica alone, because the log does not record that.
func (p *Partition) presumeWeakLocked(c *config.Topic) {
	p.mu.weakEnd = min(p.mu.weakEnd, p.log.End())
	if c.AcksPolicy == config.AcksAllow || c.AcksPolicy == config.AcksWarn {
		p.mu.weakEnd = p.log.End()
	}
}

// HoldsWeakAcks reports whether this replica is the leader and may have acknowledged records above the high
// watermark, as with acks=1.
func (p *Partition) HoldsWeakAcks() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.role == leads && p.mu.weakEnd > p.mu.lead.HighWatermark()
}
