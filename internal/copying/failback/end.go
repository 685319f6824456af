package failback

import (
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// End says where the failed-back records of a partition end, at the source (There) and in this cluster (Here).
type End struct {
	There, Here kafka.Offset
	// Last is the source's offset of the last record that both clusters have, or NoOffset if there is none. Sum is
	// the mirror.SumOf hash of that record.
	Last kafka.Offset
	Sum  uint64
}

// Verdict says whether the source still has the records that a failback wrote to it.
type Verdict uint8

// These are the values of Verdict.
const (
	// Unknown means that the source has deleted or compacted the last record, and may have lost it before that.
	Unknown Verdict = iota
	Kept
	Lost
)

// IsGone reports whether a failure to find a topic means that the source has deleted or recreated the topic.
func IsGone(why *mirrorsource.Error) bool {
	return why != nil && (why.Cause == mirrorsource.Missing || why.Cause == mirrorsource.Recreated)
}

// Check determines whether the source, whose end offset is `end`, still has the failed-back records. It also
// compares the last record, because a source that has lost records may have accepted just as many new ones. Below a
// record that both clusters have, the two logs are the same.
func (e End) Check(end kafka.Offset, fetch Fetch) (Verdict, error) {
	switch {
	case end < e.There:
		return Lost, nil
	case e.Last == kafka.NoOffset:
		return Kept, nil
	}
	f, err := fetch(e.Last)
	if err != nil || f.OutOfRange {
		return Unknown, err
	}
	for b, unread := range mirror.EachBatch(f) {
		if unread != nil {
			return Unknown, unread
		}
		if b.End() > e.Last {
			return e.checkBatch(b)
		}
	}
	return Unknown, mirrorsource.Errorf(mirrorsource.Failed, "the source sends no records from offset %d on, although it ends at %d",
		e.Last, end)
}

func (e End) checkBatch(b mirror.VerifiedBatch) (Verdict, error) {
	records, err := recordsOf(b, e.Last, e.Last+1)
	switch {
	case err != nil, b.BaseOffset > e.Last, b.IsEmpty():
		return Unknown, err
	case b.IsAbortedOrMarker:
		return Lost, nil
	case len(records) == 0:
		return Unknown, nil
	case mirror.SumOf(records[0]) != e.Sum:
		return Lost, nil
	}
	return Kept, nil
}

// endAfter returns the End for the case that x is the last failed-back record at the source. If x is nil, the
// source has no failed-back record.
func (p Partition) endAfter(x *Record) End {
	if x == nil {
		return End{There: p.Base, Here: p.First, Last: kafka.NoOffset}
	}
	return End{There: x.There + 1, Here: x.Offset + 1, Last: x.There, Sum: mirror.SumOf(x.Record)}
}

// Anchored completes an End that has no last record, because nothing was failed back, with the last record from
// before the promotion.
func (p Partition) Anchored(e End) (End, error) {
	from := max(p.Here.Start, p.Base-anchorSpan)
	if e.Last != kafka.NoOffset || from >= p.Base {
		return e, nil
	}
	copied, err := recordsIn(p.Here, from, p.Base)
	if n := len(copied); n > 0 {
		e.Last, e.Sum = copied[n-1].Offset, mirror.SumOf(copied[n-1])
	}
	return e, err
}
