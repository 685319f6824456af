package partition

import "holdfast/internal/protocol/kafka"

// Tier holds the offsets that the metadata has for a tiered partition. The zero value means that the partition is not
// tiered.
type Tier struct {
	Exists    bool
	Start     kafka.Offset // Start is the log start offset that clients see.
	Evictable kafka.Offset // Evictable is the offset below which the local records may be deleted.
}

// MayHaveEvicted reports whether the store may have the only copy of some records.
func (t Tier) MayHaveEvicted() bool { return t.Evictable > t.Start }

// logStart returns the log start offset that clients see, given the start of the local log.
func (t Tier) logStart(local kafka.Offset) kafka.Offset {
	if t.MayHaveEvicted() {
		return t.Start
	}
	return max(t.Start, local)
}

// Tier returns the partition's tier offsets from the newest metadata that this broker has.
func (p *Partition) Tier() Tier {
	if p.outward.tierOf == nil {
		return Tier{}
	}
	return p.outward.tierOf(p.id)
}
