package history

import "holdfast/internal/protocol/kafka"

// Span is offsets of one log, from First to Last, with the same kind of finding. NoOffset stands for
// records whose acknowledgement named none.
type Span struct {
	Kind        Kind
	Partition   kafka.TopicPartition
	First, Last kafka.Offset
}

// Kinds of a Span that are no anomaly of their own, and are never counted in a Report.
const (
	// Repeat: a value of a writer without idempotence stands here for the second time.
	Repeat Kind = "repeat"
	// Undecided: a read could not see whether an acknowledged record is there.
	Undecided Kind = "undecided"
	// Withdrawn: a LostWrite that a reader had seen and no writer was told of.
	Withdrawn Kind = "withdrawn"
)

// SpansMax bounds the spans of one kind in one log. Later findings are only counted.
const SpansMax = 1000

// spans collects them, in the order in which they begin.
type spans struct {
	list []Span
	open map[spanKey]openSpan
}

type spanKey struct {
	kind Kind
	tp   kafka.TopicPartition
}

// openSpan is the latest of its kind and log.
type openSpan struct{ index, count int }

func (s *spans) add(kind Kind, tp kafka.TopicPartition, offset kafka.Offset) {
	key := spanKey{kind, tp}
	latest := s.open[key]
	if latest.count > 0 {
		span := &s.list[latest.index]
		if offset == span.Last+1 && span.Last != kafka.NoOffset {
			span.Last = offset
			return
		}
		// Two lost records may have had one offset, and each is named. Other findings are the same, seen again.
		if offset >= span.First && offset <= span.Last && (kind != LostWrite || offset == kafka.NoOffset) {
			return
		}
	}
	if latest.count == SpansMax {
		return
	}
	if s.open == nil {
		s.open = map[spanKey]openSpan{}
	}
	s.open[key] = openSpan{index: len(s.list), count: latest.count + 1}
	s.list = append(s.list, Span{Kind: kind, Partition: tp, First: offset, Last: offset})
}
