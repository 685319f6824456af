package meta

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// ForkedAt returns the first leader epoch after the last forced recovery that may have replaced the leader's log
// with a different log, or 0 if there was none. Leaders of earlier epochs may have had different records from
// offset Forced.Cut on.
func (i *Image) ForkedAt(p *PartitionRecord) kafka.LeaderEpoch {
	if p.Forced != nil && i.hasOnlyLostItsTail(p) {
		return p.Forced.ForkedBefore
	}
	return p.Forced.LostAt()
}

// hasOnlyLostItsTail reports whether the partition's last recovery was a sole replica resuming after losing its
// tail, so that no different log took over. In page-cache mode this happens at every power failure, and Forced.Cut
// is the lowest offset of all these recoveries.
func (i *Image) hasOnlyLostItsTail(p *PartitionRecord) bool {
	return len(p.Replicas) == 1 && slices.ContainsFunc(i.Losses(), func(x *Incident) bool {
		return x.At == p.Forced.At && (x.Cause == RecordsLost || x.Cause == CacheLost)
	})
}

// TruncatedSince returns the lowest offset from which the partition may hold different records than consumer groups
// have read, because of a forced recovery or forced promotion at or after `since`. The second result is false if
// there was no such event.
func (i *Image) TruncatedSince(id kafka.TopicIDPartition, since kafka.Timestamp) (cut kafka.Offset, isCut bool) {
	p, exists := i.Partition(id)
	if !exists {
		return 0, false
	}
	m := i.TopicByID(id.TopicID).Mirror
	if m != nil && m.Phase == Forced && m.Since >= since && m.End(id.Partition) != kafka.NoOffset {
		cut, isCut = m.End(id.Partition), true
	}
	if f := p.Forced; f.LostAt() > 0 && f.At >= since && !m.IsCopying() && (!isCut || f.Cut < cut) {
		cut, isCut = max(0, f.Cut), true
	}
	return cut, isCut
}
