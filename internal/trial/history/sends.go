package history

import "holdfast/internal/protocol/kafka"

// outcome is what the writer learned about a send.
type outcome uint8

const (
	unknown outcome = iota // no answer, or one that leaves it open
	acked
	failed // refused for good: it must not be in the log
)

// marks are what has been found out about a send.
type marks uint8

const (
	inFinal   marks = 1 << iota // the current final read saw it
	twice                       // already reported or counted as standing at two offsets
	lost                        // already reported as lost
	reordered                   // already reported as out of order
	displaced                   // another value has taken its offset, and no reader has seen it since
)

// send is one record that was sent.
type send struct {
	acked   kafka.Offset // where the acknowledgement put it, or NoOffset
	seen    kafka.Offset // the first offset where a reader saw it, or NoOffset
	key     int32
	outcome outcome
	marks   marks
}

func (s send) is(m marks) bool { return s.marks&m != 0 }

// at is where the record should be, or NoOffset.
func (s send) at() kafka.Offset {
	if s.acked != kafka.NoOffset {
		return s.acked
	}
	return s.seen
}

// sends are those of one writer, by counter. There are millions, so each field is a series of its own: in a
// sound log it changes by the same step from one record to the next.
type sends struct {
	idempotent  bool
	count       int64
	acked, seen series // the distance from NoOffset
	state       series // key, outcome and marks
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

// pack puts a value into a number that is never 0.
func pack(v Value) int64 { return 1<<62 | int64(v.Writer)<<32 | int64(v.Counter) }

func unpack(p int64) Value { return Value{Writer: Writer(p >> 32 & 0x7fff), Counter: uint32(p)} }
