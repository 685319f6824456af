package compaction

import "holdfast/internal/protocol/kafka"

// Bounds are the offsets that limit how far a log may be compacted. The replica's fsynced end offset is not a
// bound, because a round fsyncs the closed segments before reading them.
type Bounds struct {
	HighWatermark kafka.Offset
	LastStable    kafka.Offset // the LSO; no transaction is open below this offset
	Active        kafka.Offset // the base offset of the active segment
	Young         kafka.Offset // the first offset that min.compaction.lag.ms protects
	// IsMirror is true if the log mirrors a topic of another cluster. LastStable is then the end of the records
	// whose cleanup.policy the source cluster has confirmed.
	IsMirror bool
}

// HeldByLag is the reason that Bounds.Limit returns when records are too recent to be compacted.
const HeldByLag = "min.compaction.lag.ms"

// HeldByTransaction is the reason that Bounds.Limit returns for an open transaction.
const HeldByTransaction = "a transaction that is open"

// Limit returns the exclusive offset up to which the log may be compacted, and a text for users that names what
// compaction is waiting for.
func (m Bounds) Limit() (kafka.Offset, string) {
	limit, why := m.Active, "the segment that is being written to close"
	unstable := HeldByTransaction
	if m.IsMirror {
		unstable = "the source to confirm the cleanup.policy of the mirror"
	}
	for _, x := range [...]struct {
		at  kafka.Offset
		why string
	}{
		{m.HighWatermark, "records that are not committed yet"},
		{m.LastStable, unstable},
		{m.Young, HeldByLag},
	} {
		if x.at < limit {
			limit, why = x.at, x.why
		}
	}
	return limit, why
}
