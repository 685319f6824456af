package rounds

import "holdfast/internal/protocol/kafka"

// Trim is how far a partition of a standby may follow the start of its source. Kafka Streams purges to 1,000 once it has
// committed that; while our copy of its offset is 900, the results of those 100 records are only at the source. So a start
// counts when a round has ended that began after it was seen. The zero value allows nothing.
type Trim struct {
	allowed kafka.Offset
	seen    kafka.Offset
	after   int64 // rounds had ended when it was seen
}

// Allowed takes the source's start, and the number of ended rounds in metadata that is newer than that start. The next round
// may have begun already, so it takes two.
func (t *Trim) Allowed(start kafka.Offset, rounds int64) kafka.Offset {
	if rounds >= t.after+2 {
		t.allowed = t.seen
	}
	if t.allowed == t.seen {
		t.seen, t.after = start, rounds
	}
	return t.allowed
}
