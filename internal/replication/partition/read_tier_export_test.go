package partition

import "holdfast/internal/protocol/kafka"

// SetEvicted gives the partition a tier record and a reader of its evicted records.
func (p *Partition) SetEvicted(t Tier, records EvictedRecords) {
	p.outward.tierOf, p.outward.evicted = func(kafka.TopicIDPartition) Tier { return t }, records
}
