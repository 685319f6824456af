package scan

import (
	"cmp"
	"context"
	"time"
)

// Start says which offsets a scan covers. It ends where the partitions end when it begins.
type Start struct {
	Partitions []int32   // ascending
	Offset     int64     // nothing before it
	Time       time.Time // nothing before the first record at or after it; zero: no bound
}

// Trouble is why a partition cannot be read at present.
type Trouble struct {
	Partition int32
	Err       error
}

// Begin is the cursor of a new scan. A partition whose leader does not answer stays in it as unknown, so that no
// later round looks complete.
func Begin(ctx context.Context, l Leaders, s Start) (c Cursor, troubles []Trouble) {
	partitions := s.Partitions
	first := int64(timeStart)
	if !s.Time.IsZero() {
		first = max(0, s.Time.UnixMilli())
	}
	starts := l.List(ctx, partitions, first)
	var answering []int32
	for _, p := range partitions {
		if starts[p].Err == nil {
			answering = append(answering, p)
		}
	}
	ends := l.List(ctx, answering, timeEnd)
	for _, p := range partitions {
		if err := cmp.Or(starts[p].Err, ends[p].Err); err != nil {
			c, troubles = append(c, Span{p, unknown, unknown}), append(troubles, Trouble{p, err})
			continue
		}
		if span := (Span{p, max(starts[p].Offset, s.Offset), ends[p].Offset}); starts[p].Offset >= 0 && !span.isEmpty() {
			c = append(c, span)
		}
	}
	return c, troubles
}

// Tail is one look of somebody who waits for new records.
type Tail struct {
	New      Cursor // written since the look before
	Seen     Cursor // for the next look: an empty span at the end of each partition
	Troubles []Trouble
}

// Ends says which ends a tail follows.
type Ends struct {
	Partitions []int32 // ascending
	// Stable takes the last stable offsets, so that the records of a transaction are new when it has ended.
	Stable bool
}

// Follow finds what was written since seen, which is empty at the first look. A partition that was added meanwhile
// is new from its start.
func Follow(ctx context.Context, l Leaders, e Ends, seen Cursor) (t Tail) {
	before := map[int32]int64{}
	for _, s := range seen {
		before[s.Partition] = s.To
	}
	last := int64(timeEnd)
	if e.Stable {
		last = timeStable
	}
	ends := l.List(ctx, e.Partitions, last)
	for _, p := range e.Partitions {
		from, end := before[p], ends[p]
		if len(seen) == 0 {
			from = unknown
		}
		if end.Err != nil {
			t.Seen, t.Troubles = append(t.Seen, Span{p, from, from}), append(t.Troubles, Trouble{p, end.Err})
			continue
		}
		t.Seen = append(t.Seen, Span{p, end.Offset, end.Offset})
		if from != unknown && from < end.Offset {
			t.New = append(t.New, Span{p, from, end.Offset})
		}
	}
	return t
}
