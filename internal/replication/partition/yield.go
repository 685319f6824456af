package partition

import (
	"sync"
	"sync/atomic"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Yields are the leaderships that a broker has agreed to give up. In those, acks=1 waits for the ISR like acks=all: whoever leads
// next has every committed record, and no other. The broker keeps them, because it may be asked about a partition that its
// metadata does not have yet. Nil has none.
type Yields struct {
	used   atomic.Bool
	epochs sync.Map // kafka.TopicIDPartition to kafka.LeaderEpoch: that one and all before it
}

// Add begins one, and reports whether it is new. Only one goroutine at a time calls it.
func (y *Yields) Add(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) (isNew bool) {
	if y.has(id, epoch) {
		return false
	}
	y.used.Store(true)
	y.epochs.Store(id, epoch)
	return true
}

// Withdraw takes back what Add has begun, and nobody was told.
func (y *Yields) Withdraw(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) {
	y.epochs.CompareAndDelete(id, epoch)
}

// Settle forgets one that an epoch has ended.
func (y *Yields) Settle(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) {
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

// waitLocked is what an acknowledgement has to stand for now.
func (p *Partition) waitLocked(asked Wait) Wait {
	if asked == WaitLocal && p.outward.yields.has(p.id, p.mu.epoch) {
		return WaitISR
	}
	return asked
}

// presumeWeakLocked is for a leadership that begins: nothing says which of the records that it finds were acknowledged by one
// replica alone.
func (p *Partition) presumeWeakLocked(c *config.Topic) {
	p.mu.weakEnd = min(p.mu.weakEnd, p.log.End())
	if c.AcksPolicy == config.AcksAllow || c.AcksPolicy == config.AcksWarn {
		p.mu.weakEnd = p.log.End()
	}
}

// HoldsWeakAcks reports whether this replica leads, and may have acknowledged records that are not committed.
func (p *Partition) HoldsWeakAcks() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.role == leads && p.mu.weakEnd > p.mu.lead.HighWatermark()
}
