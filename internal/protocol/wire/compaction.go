package wire

// Special offsets in a DeleteRecords request, which only Holdfast understands. Apache Kafka and older Holdfast
// versions respond with OFFSET_OUT_OF_RANGE and delete nothing.
const (
	// OffsetCompact asks the replica that receives the request to compact its records below the request's
	// CompactBelow offset.
	OffsetCompact = -100
	// OffsetEstimate asks the replica for an estimate of how many records compaction would remove. It changes
	// nothing.
	OffsetEstimate = -101
)
