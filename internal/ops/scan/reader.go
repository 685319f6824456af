package scan

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/leaders"
	"holdfast/internal/protocol/record"
)

// A step ends after processing stepWork uncompressed bytes or after stepTime, so that the round can check its own
// time limit.
const stepWork, stepTime = 4 << 20, 100 * time.Millisecond

// reader is the scan state of one partition during a round. The partition's offsets fall into three consecutive
// ranges, in reverse order for a backward scan:
//
//	returned or skipped | found, and the offsets between those matches | unread
type reader struct {
	*round
	unread Span
	found  []Entry
	// reached is the timestamp up to which the partition has been read. It is valid if hasRead is true.
	reached int64
	hasRead bool
	// window is how many offsets before the end of the unread range the next fetch of a backward scan starts.
	window int64
	// matchesMax limits `found`, and fetchBytes is the size of the next fetch. Both grow if they prove too small.
	matchesMax int
	fetchBytes int32
	isUnmerged bool // isUnmerged is true if the partition belongs in Page.Unmerged.
	err        error
}

// remaining returns the offsets that a later round must read, including matches that were found but not returned.
func (r *reader) remaining() Span {
	s := r.unread
	switch {
	case len(r.found) == 0:
	case r.Backward:
		s.To = r.found[0].End
	default:
		s.From = r.found[0].Offset
	}
	return s
}

// needsFetch reports whether the partition's next match is unknown, and may exist.
func (r *reader) needsFetch() bool { return len(r.found) == 0 && r.err == nil && !r.unread.isEmpty() }

// rank orders the partitions by how early in the result their next match could come.
func (r *reader) rank() int64 {
	at := r.reached
	if len(r.found) > 0 {
		at = r.found[0].Time
	}
	switch {
	case !r.hasRead:
		return math.MinInt64
	case r.Backward:
		return -max(at, -1)
	}
	return max(at, -1)
}

func (r *reader) nextFetch() *leaders.Fetch {
	from := r.unread.From
	if r.Backward {
		from = max(from, r.unread.To-r.window)
	}
	return r.leaders.At(r.unread.Partition, from, r.fetchBytes)
}

// step searches the batches that fetchAll has received for f.
func (r *reader) step(ctx context.Context, f *leaders.Fetch, unstable []*leaders.Fetch) error {
	batches, err := batchesOf(f, unstable)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return r.skipDeleted(ctx, err)
	}
	if err != nil {
		return err
	}
	end := batches[len(batches)-1].end()
	batches = slices.DeleteFunc(batches, func(b batch) bool { return b.base() >= r.unread.To })
	if r.Backward {
		if !r.fitWindow(batches, f.From, end) {
			return nil
		}
		slices.Reverse(batches)
	}
	if err := r.scanner.unpacking.acquire(ctx); err != nil {
		return err
	}
	defer r.scanner.unpacking.release()
	u, pass, began := unpacker{}, r.beginDecodePass(ctx), r.scanner.clock.Now()
	defer pass.end()
	for i := range batches {
		r.scanBatch(&u, pass, &batches[i])
		if len(r.found) == r.matchesMax || u.work >= stepWork || r.scanner.clock.Since(began) >= stepTime {
			return nil
		}
	}
	if r.Backward { // Advance over the whole fetched range, because compaction may have left offsets without a batch.
		r.unread.To = min(r.unread.To, f.From)
	} else {
		r.unread.From = min(r.unread.To, end)
	}
	return nil
}

// fitWindow reports whether a backward scan's fetch reached the end of the unread range, and adjusts the window for
// the next fetch. A log can only be fetched forwards, and the number of offsets that fit in a response is not known
// in advance.
func (r *reader) fitWindow(batches []batch, from, end int64) bool {
	if end < r.unread.To {
		r.window = min(end-from, r.unread.To-end)
		return false
	}
	size := 0
	for i := range batches {
		size += len(batches[i].bytes)
	}
	if size < int(r.fetchBytes)/2 {
		r.window = min(2*r.window, offsetMax)
	}
	return true
}

// skipDeleted moves the scan to the log start offset if retention has deleted unread offsets. Otherwise it returns
// `cause`.
func (r *reader) skipDeleted(ctx context.Context, cause error) error {
	p := r.unread.Partition
	start := r.leaders.List(ctx, []int32{p}, leaders.Start)[p]
	if start.Err != nil || start.Offset <= r.unread.From {
		return cause
	}
	from := min(start.Offset, r.unread.To)
	r.page.Deleted += from - r.unread.From
	r.unread.From = from
	return nil
}

// scanBatch collects a batch's matches, up to the partition's limit, and removes the searched offsets from the
// unread range.
func (r *reader) scanBatch(u *unpacker, d *decodePass, b *batch) {
	room := r.matchesMax - len(r.found)
	matches := r.matches(u, d, b, room)
	r.found = append(r.found, matches...)
	from, to := b.base(), b.end()
	if len(matches) == room { // The limit was reached, so the rest of the batch may have more matches.
		from, to = matches[room-1].Offset, matches[room-1].End
	}
	if r.Backward {
		r.unread.To = max(from, r.unread.From)
	} else {
		r.unread.From = min(to, r.unread.To)
	}
	if b.MaxTimestamp >= 0 || !r.hasRead {
		r.reached, r.hasRead = int64(b.MaxTimestamp), true
	}
}

// matches returns up to `most` matching entries of a batch, the first in the direction of the scan.
func (r *reader) matches(u *unpacker, d *decodePass, b *batch, most int) (list []Entry) {
	switch {
	case b.IsGap():
		e := r.clampToUnread(b.batchEntry(Lost, r.unread.Partition))
		e.Value = clipped([]byte(record.GapReason(b.bytes)), r.Clip.Value)
		return []Entry{e}
	case b.Attributes.Control() && r.markers && b.outcome != NoTransaction:
		return []Entry{b.batchEntry(Marker, r.unread.Partition)}
	case b.Attributes.Control(), b.IsEmpty(), !r.Filter.matchesBatch(b):
		return nil
	}
	var kept []rawRecord
	kind := u.each(b, func(s *rawRecord) bool {
		if at := int64(s.Offset); at < r.unread.From || at >= r.unread.To || !r.isMatch(d, s) {
			return at < r.unread.To
		}
		if len(kept) == 2*most { // A backward scan needs only the batch's last matches.
			kept = append(kept[:0], kept[most:]...)
		}
		kept = append(kept, *s)
		return r.Backward || len(kept) < most
	})
	if kind != Data {
		return []Entry{r.clampToUnread(b.batchEntry(kind, r.unread.Partition))}
	}
	if r.Backward {
		slices.Reverse(kept)
	}
	for i := range min(most, len(kept)) {
		e := b.entry(r.unread.Partition, &kept[i], r.Clip)
		d.decodeClipped(&e, kept[i].toDecode(), r.Clip)
		list = append(list, e)
	}
	return list
}

// isMatch reports whether a record matches the filter. It stores the position of the first undecidable record in
// Page.Unsearched.
func (r *reader) isMatch(d *decodePass, s *rawRecord) bool {
	answer := r.Filter.evaluate(d, s)
	if answer == maybe && r.page.Unsearched == nil {
		r.page.Unsearched = &Position{r.unread.Partition, int64(s.Offset)}
	}
	return answer == yes
}

// clampToUnread limits a whole-batch entry to the unread range, so that the entry cannot move the cursor outside
// its span.
func (r *reader) clampToUnread(e Entry) Entry {
	e.Offset, e.End = max(e.Offset, r.unread.From), min(e.End, r.unread.To)
	return e
}
