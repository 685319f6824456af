package history

import "holdfast/internal/protocol/kafka"

// outcome is what the producer learned about a record that it sent.
type outcome uint8

const (
	unknown outcome = iota // There was no response, or the response leaves open whether the record was written.
	acked
	failed // The record was definitely rejected and must not be in the log.
)

// marks is a set of flags that the checker has set on a sent record.
type marks uint8

const (
	inFinal    marks = 1 << iota // The current final read has seen the record.
	duplicated                   // The record was already reported or counted as present at two offsets.
	lost                         // The record was already reported as lost.
	reordered                    // The record was already reported as out of order.
	displaced                    // Another record has taken this record's offset, and no reader has seen this record since.
)

// send is the checker's state for one record that was sent.
type send struct {
	acked   kafka.Offset // acked is the offset in the acknowledgement, or NoOffset.
	seen    kafka.Offset // seen is the first offset at which a reader saw the record, or NoOffset.
	key     int32
	outcome outcome
	marks   marks
}

func (s send) is(m marks) bool { return s.marks&m != 0 }

// at returns the offset at which the record should be, or NoOffset if that is unknown.
func (s send) at() kafka.Offset {
	if s.acked != kafka.NoOffset {
		return s.acked
	}
	return s.seen
}

// sends stores the records of one producer, indexed by their counter. There are millions, so each field is a
// separate series. In a healthy log each field changes by a constant step from record to record, which compresses
// well.
type sends struct {
	idempotent  bool
	count       int64
	acked, seen series // acked and seen store each offset minus NoOffset, so that 0 means no offset.
	state       series // state packs each record's key, outcome and marks into one number.
}

func (w *sends) get(counter uint32) send {
	i := int64(counter)
	state := w.state.get(i)
	return send{
		acked: kafka.NoOffset + kafka.Offset(w.acked.get(i)), seen: kafka.NoOffset + kafka.Offset(w.seen.get(i)),
		key: int32(state >> 16), outcome: outcome(state >> 8), marks: marks(state),
	}
}

func (w *sends) set(counter uint32, s send) {
	i := int64(counter)
	w.acked.set(i, int64(s.acked-kafka.NoOffset))
	w.seen.set(i, int64(s.seen-kafka.NoOffset))
	w.state.set(i, int64(s.key)<<16|int64(s.outcome)<<8|int64(s.marks))
}

// pack encodes a Value as a number that is never 0.
func pack(v Value) int64 { return 1<<62 | int64(v.Writer)<<32 | int64(v.Counter) }

func unpack(p int64) Value { return Value{Writer: Writer(p >> 32 & 0x7fff), Counter: uint32(p)} }
