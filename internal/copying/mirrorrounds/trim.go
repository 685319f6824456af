package mirrorrounds

import "holdfast/internal/protocol/kafka"

// Trim decides how far a standby's partition may follow the source's log start offset. A new start offset is
// allowed only after a sync round has ended that began after the offset was seen. The zero value allows no
// trimming.
//
// For example, Kafka Streams purges a repartition topic up to offset 1,000 once it has committed that offset. While
// the copied committed offset is still 900, the output for those 100 records may exist only at the source, so the
// standby must keep them.
type Trim struct {
	allowed kafka.Offset
	seen    kafka.Offset
	after   int64 // number of finished rounds when `seen` was observed
}

// Allowed returns the offset up to which the partition may be trimmed. `start` is the source's log start offset,
// and `rounds` is the number of finished sync rounds in metadata that is newer than `start`. Two more rounds must
// finish, because the next round may already have begun.
func (t *Trim) Allowed(start kafka.Offset, rounds int64) kafka.Offset {
	if rounds >= t.after+2 {
		t.allowed = t.seen
	}
	if t.allowed == t.seen {
		t.seen, t.after = start, rounds
	}
	return t.allowed
}
