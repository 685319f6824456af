package meta

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// ForkedAt is the first leader epoch after the last recovery that may have put another log in the place of the one that had led.
// Earlier leaders may have had other records from Forced.Cut on. It is 0 if there was none.
func (i *Image) ForkedAt(p *PartitionRecord) kafka.LeaderEpoch {
	if p.Forced != nil && i.hasOnlyLostItsTail(p) {
		return p.Forced.ForkedBefore
	}
	return p.Forced.LostAt()
}

// hasOnlyLostItsTail reports whether the last recovery was that of an only copy which went on by itself. No other log has led there.
// In page-cache mode that happens at every power cut, and Cut is the lowest of them all.
func (i *Image) hasOnlyLostItsTail(p *PartitionRecord) bool {
	return len(p.Replicas) == 1 && slices.ContainsFunc(i.Losses(), func(x *Incident) bool {
		return x.At == p.Forced.At && (x.Cause == RecordsLost || x.Cause == CacheLost)
	})
}

// CutSince is the lowest offset from which a forced recovery or a forced promotion since a time may have given a partition other
// records than groups had read.
func (i *Image) CutSince(id kafka.TopicIDPartition, since kafka.Timestamp) (cut kafka.Offset, isCut bool) {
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
