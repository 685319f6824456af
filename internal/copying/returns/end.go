package returns

import (
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// End is where the returned records of a partition end, at the source and here.
type End struct {
	There, Here kafka.Offset
	// Last is the source's offset of the last record that both sides have, and Sum its convert.SumOf; NoOffset: there is none.
	Last kafka.Offset
	Sum  uint64
}

// Verdict says whether a source still has what was returned.
type Verdict uint8

// The verdicts.
const (
	Untold Verdict = iota // it has deleted or compacted the last record, and may have lost it first
	Kept
	Lost
)

// IsGone reports whether a failure to find a topic means that the source no longer has it.
func IsGone(why *source.Error) bool {
	return why != nil && (why.Cause == source.Missing || why.Cause == source.Recreated)
}

// Judge goes by the source's end, and by the last record: a source that has lost records may have taken as many others. Below a
// record that both sides have, they have one history.
func (e End) Judge(end kafka.Offset, fetch Fetch) (Verdict, error) {
	switch {
	case end < e.There:
		return Lost, nil
	case e.Last == kafka.NoOffset:
		return Kept, nil
	}
	f, err := fetch(e.Last)
	if err != nil || f.OutOfRange {
		return Untold, err
	}
	for b, unread := range convert.EachBatch(f) {
		if unread != nil {
			return Untold, unread
		}
		if b.End() > e.Last {
			return e.judgeBatch(b)
		}
	}
	return Untold, source.Errorf(source.Failed, "the source sends no records from offset %d on, although it ends at %d", e.Last, end)
}

func (e End) judgeBatch(b convert.Decided) (Verdict, error) {
	records, err := recordsOf(b, e.Last, e.Last+1)
	switch {
	case err != nil, b.BaseOffset > e.Last, b.IsEmpty():
		return Untold, err
	case b.IsVoid:
		return Lost, nil
	case len(records) == 0:
		return Untold, nil
	case convert.SumOf(records[0]) != e.Sum:
		return Lost, nil
	}
	return Kept, nil
}

// endBehind is the End if a record is the last that the source has; nil: it has none.
func (p Partition) endBehind(x *Record) End {
	if x == nil {
		return End{There: p.Base, Here: p.First, Last: kafka.NoOffset}
	}
	return End{There: x.There + 1, Here: x.Offset + 1, Last: x.There, Sum: convert.SumOf(x.Record)}
}

// Anchored gives an End without a returned record the last one from before the promotion.
func (p Partition) Anchored(e End) (End, error) {
	from := max(p.Here.Start, p.Base-anchorSpan)
	if e.Last != kafka.NoOffset || from >= p.Base {
		return e, nil
	}
	copied, err := recordsIn(p.Here, from, p.Base)
	if n := len(copied); n > 0 {
		e.Last, e.Sum = copied[n-1].Offset, convert.SumOf(copied[n-1])
	}
	return e, err
}
