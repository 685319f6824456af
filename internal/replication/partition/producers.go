package partition

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/producer"
)

// Producers lists the producers with an id that the partition remembers, by id.
// A follower answers too, as far as it has copied, but not while its log is being cut outside the lock.
func (p *Partition) Producers() ([]producer.Producer, kafka.ErrorCode) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role == idle || p.mu.role == follows && p.mu.following.cutting {
		return nil, kafka.ErrNotLeaderOrFollower
	}
	return p.log.Producers().Producers(), kafka.ErrNone
}

// ProgressOf is how far a producer has come, if this replica leads.
func (p *Partition) ProgressOf(id kafka.ProducerID, epoch kafka.ProducerEpoch) (_ producer.Progress, _ kafka.LeaderEpoch, isLeader bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != leads || p.mu.suspended {
		return producer.Progress{}, kafka.NoLeaderEpoch, false
	}
	return p.log.Producers().ProgressOf(id, epoch, p.mu.lead.HighWatermark()), p.mu.lead.Epoch(), true
}
