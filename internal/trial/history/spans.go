package history

import "holdfast/internal/protocol/kafka"

// Span is a range of offsets in one partition, from First to Last inclusive, with the same kind of finding. The
// offsets are NoOffset for records that were acknowledged without an offset.
type Span struct {
	Kind        Kind
	Partition   kafka.TopicPartition
	First, Last kafka.Offset
}

// These kinds occur only in a Span. They are not separate anomalies, and a Report never counts them.
const (
	// Repeat marks a second copy of a record from a producer that is not idempotent.
	Repeat Kind = "repeat"
	// Undecided marks an acknowledged record whose presence the read could not determine.
	Undecided Kind = "undecided"
	// Withdrawn marks a lost record that a consumer had read but that was never acknowledged.
	Withdrawn Kind = "withdrawn"
)

// SpansMax limits the number of spans of one kind in one partition. Further findings are only counted.
const SpansMax = 1000

// spans collects findings into ranges of offsets, in the order in which the ranges begin.
type spans struct {
	list []Span
	open map[spanKey]openSpan
}

type spanKey struct {
	kind Kind
	tp   kafka.TopicPartition
}

// openSpan holds the list index of the latest span of one kind in one partition, and the number of such spans.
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
		// Two lost records may have had the same offset, so each is listed. Any other finding inside the latest
		// span is a repeat and is ignored.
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
