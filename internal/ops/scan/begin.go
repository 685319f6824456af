package scan

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/internal/ops/leaders"
)

// Start selects the offsets that a scan covers. The scan ends at the end offsets that the partitions have when it
// begins.
type Start struct {
	Partitions []int32   // Partitions must be in ascending order.
	Offset     int64     // Offset is the lowest offset to scan.
	Time       time.Time // Time, if not zero, starts the scan at the first record with this timestamp or a later one.
}

// PartitionError is the reason why a partition cannot currently be read.
type PartitionError struct {
	Partition int32
	Err       error
}

// Begin returns the cursor for a new scan. A partition whose leader does not respond stays in the cursor with
// unknown offsets, so that the scan never appears complete.
func Begin(ctx context.Context, l Leaders, s Start) (c Cursor, problems []PartitionError) {
	partitions := s.Partitions
	first := int64(leaders.Start)
	if !s.Time.IsZero() {
		first = max(0, s.Time.UnixMilli())
	}
	starts, ends := l.List(ctx, partitions, first), l.List(ctx, partitions, leaders.End)
	for _, p := range partitions {
		if err := cmp.Or(starts[p].Err, ends[p].Err); err != nil {
			c, problems = append(c, Span{p, unknown, unknown}), append(problems, PartitionError{p, err})
			continue
		}
		if span := (Span{p, max(starts[p].Offset, s.Offset), ends[p].Offset}); starts[p].Offset >= 0 && !span.isEmpty() {
			c = append(c, span)
		}
	}
	return c, problems
}

// Resume returns the cursor with the current offsets of the partitions whose leaders did not respond to Begin. `s` is what
// Begin was given. A partition whose leader still does not respond stays unknown.
func Resume(ctx context.Context, l Leaders, s Start, c Cursor) Cursor {
	var known Cursor
	s.Partitions = nil
	for _, span := range c {
		if span.isUnknown() {
			s.Partitions = append(s.Partitions, span.Partition)
		} else {
			known = append(known, span)
		}
	}
	if len(s.Partitions) == 0 {
		return c
	}
	begun, _ := Begin(ctx, l, s) // Each round reports the partitions that are unknown.
	return slices.SortedFunc(slices.Values(append(known, begun...)), func(a, b Span) int { return cmp.Compare(a.Partition, b.Partition) })
}

// Tail is the result of one poll for new records.
type Tail struct {
	New    Cursor // New holds the offsets appended since the previous poll.
	Seen   Cursor // Seen is the input for the next poll: an empty span at the end of each partition.
	Errors []PartitionError
	// Unwatched holds all offsets of the partitions whose leader has answered for the first time after the first poll. It
	// is unknown which of them were appended since the first poll.
	Unwatched Cursor
}

// Ends selects the partitions that Follow polls, and which end offset it uses.
type Ends struct {
	Partitions []int32 // Partitions must be in ascending order.
	// Stable uses the last stable offset as the end, so that a transaction's records appear only after it has
	// ended.
	Stable bool
}

// Follow returns the offsets appended since the cursor `seen`, which is empty on the first poll. For a partition
// that was added since the previous poll, all offsets count as new.
func Follow(ctx context.Context, l Leaders, e Ends, seen Cursor) (t Tail) {
	before := map[int32]int64{}
	for _, s := range seen {
		before[s.Partition] = s.To
	}
	last := int64(leaders.End)
	if e.Stable {
		last = leaders.Stable
	}
	ends := l.List(ctx, e.Partitions, last)
	for _, p := range e.Partitions {
		from, end := before[p], ends[p]
		if len(seen) == 0 {
			from = unknown
		}
		if end.Err != nil {
			t.Seen, t.Errors = append(t.Seen, Span{p, from, from}), append(t.Errors, PartitionError{p, end.Err})
			continue
		}
		t.Seen = append(t.Seen, Span{p, end.Offset, end.Offset})
		switch {
		case from != unknown && from < end.Offset:
			t.New = append(t.New, Span{p, from, end.Offset})
		case from == unknown && len(seen) > 0 && end.Offset > 0:
			t.Unwatched = append(t.Unwatched, Span{p, 0, end.Offset})
		}
	}
	return t
}

// Postpone takes the result of a round over t.New. If a partition has failed before any of its new offsets was read, it
// is removed from t.New and page.Left, and the next poll returns these offsets again.
func (t *Tail) Postpone(page *Page) {
	for _, failed := range page.Errors {
		isFailed := func(s Span) bool { return s.Partition == failed.Partition }
		i := slices.IndexFunc(t.New, isFailed)
		if i < 0 || !slices.Contains(page.Left, t.New[i]) {
			continue
		}
		t.Seen[slices.IndexFunc(t.Seen, isFailed)] = Span{failed.Partition, t.New[i].From, t.New[i].From}
		t.New, page.Left = slices.DeleteFunc(t.New, isFailed), slices.DeleteFunc(page.Left, isFailed)
	}
}
