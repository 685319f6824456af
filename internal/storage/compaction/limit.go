package compaction

import "holdfast/internal/protocol/kafka"

// Marks are the places in a log that bound what may be cleaned. The replica's durable end is not
// among them: a round syncs the closed segments before it reads them.
type Marks struct {
	HighWatermark kafka.Offset
	LastStable    kafka.Offset // no transaction is open below it
	Active        kafka.Offset // where the segment begins that is being written
	Young         kafka.Offset // the first record that min.compaction.lag.ms protects
	// Copied: it is a mirror, and LastStable is where the records end whose policy the source has confirmed.
	Copied bool
}

// HeldByLag is what Limit says of records that are too young.
const HeldByLag = "min.compaction.lag.ms"

// Limit is where cleaning ends, exclusive, and what holds it up.
func (m Marks) Limit() (kafka.Offset, string) {
	limit, why := m.Active, "the segment that is being written to close"
	unstable := "a transaction that is open"
	if m.Copied {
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
