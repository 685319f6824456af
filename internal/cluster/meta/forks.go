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
