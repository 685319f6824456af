package wire

// Offsets of a DeleteRecords request that only this program knows. Apache Kafka, and older versions
// of this program, answer OFFSET_OUT_OF_RANGE and delete nothing.
const (
	// OffsetCompact has the replica that is asked compact its records below CompactBelow.
	OffsetCompact = -100
	// OffsetEstimate has it say about how many records compaction would remove, and changes nothing.
	OffsetEstimate = -101
)
