package scan

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/protocol/record"
)

// A step ends after so many unpacked bytes, or after so long, so that the round can look at its clock.
const stepWork, stepTime = 4 << 20, 100 * time.Millisecond

// reader is one partition during a round. Its offsets lie in this order, or backwards in the opposite one:
//
//	returned or passed over | found, and what lies between them | unread
type reader struct {
	*round
	unread Span
	found  []Entry
	// reached is the time up to which it has read, once hasRead.
	reached int64
	hasRead bool
	// window is how many offsets before the end the next fetch of a backward scan begins.
	window int64
	err    error
}

// left is what a later round has to read.
func (r *reader) left() Span {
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

// step fetches once, and looks through what it got.
func (r *reader) step(ctx context.Context) error {
	from := r.unread.From
	if r.Backward {
		from = max(from, r.unread.To-r.window)
	}
	batches, err := fetchBatches(ctx, r.leaders, Fetch{Partition: r.unread.Partition, From: from, Bytes: r.fetchBytes})
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return r.passDeleted(ctx, err)
	}
	if err != nil {
		return err
	}
	end := batches[len(batches)-1].end()
	batches = slices.DeleteFunc(batches, func(b batch) bool { return b.base() >= r.unread.To })
	if r.Backward {
		if !r.fitWindow(batches, from, end) {
			return nil
		}
		slices.Reverse(batches)
	}
	if err := r.scanner.unpacking.enter(ctx); err != nil {
		return err
	}
	defer r.scanner.unpacking.leave()
	u, spell, began := unpacker{}, r.beginSpell(ctx), r.scanner.clock.Now()
	defer spell.end()
	for i := range batches {
		r.look(&u, spell, &batches[i])
		if len(r.found) == r.each || u.work >= stepWork || r.scanner.clock.Since(began) >= stepTime {
			return nil
		}
	}
	if r.Backward { // compaction may have left offsets without a batch
		r.unread.To = min(r.unread.To, from)
	} else {
		r.unread.From = min(r.unread.To, end)
	}
	return nil
}

// fitWindow reports whether a fetch has come up to the end of what is unread, and sizes the next one. A log
// can be read only forwards, and nobody knows beforehand how many offsets fit into an answer.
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

// passDeleted goes on at the log start, where retention has overtaken the scan.
func (r *reader) passDeleted(ctx context.Context, cause error) error {
	p := r.unread.Partition
	start := r.leaders.List(ctx, []int32{p}, timeStart)[p]
	if start.Err != nil || start.Offset <= r.unread.From {
		return cause
	}
	from := min(start.Offset, r.unread.To)
	r.page.Deleted += from - r.unread.From
	r.unread.From = from
	return nil
}

// look takes the matches of a batch, as many as there is room for, and moves on behind them.
func (r *reader) look(u *unpacker, d *spell, b *batch) {
	room := r.each - len(r.found)
	matches := r.matches(u, d, b, room)
	r.found = append(r.found, matches...)
	from, to := b.base(), b.end()
	if len(matches) == room { // the rest of the batch may have more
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

// matches are the first ones of a batch in the direction of the scan.
func (r *reader) matches(u *unpacker, d *spell, b *batch, most int) (list []Entry) {
	switch {
	case b.IsGap():
		e := r.within(b.whole(GivenUp, r.unread.Partition))
		e.Value = clipped([]byte(record.GapReason(b.bytes)), r.Clip.Value)
		return []Entry{e}
	case b.Attributes.Control() && r.markers && b.outcome != NoTransaction:
		return []Entry{b.whole(Marker, r.unread.Partition)}
	case b.Attributes.Control(), b.IsEmpty(), !r.Filter.takesBatch(b):
		return nil
	}
	var kept []stored
	kind := u.each(b, func(s *stored) bool {
		if at := int64(s.Offset); at < r.unread.From || at >= r.unread.To || !r.takes(d, s) {
			return at < r.unread.To
		}
		if len(kept) == 2*most { // backwards, only the last ones count
			kept = append(kept[:0], kept[most:]...)
		}
		kept = append(kept, *s)
		return r.Backward || len(kept) < most
	})
	if kind != Data {
		return []Entry{r.within(b.whole(kind, r.unread.Partition))}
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

// takes reports whether a record matches, and notes the first of which nobody can tell.
func (r *reader) takes(d *spell, s *stored) bool {
	answer := r.Filter.judge(d, s)
	if answer == maybe && r.page.Unsearched == nil {
		r.page.Unsearched = &Place{r.unread.Partition, int64(s.Offset)}
	}
	return answer == yes
}

// within keeps an entry for a whole batch from leading the cursor out of its span.
func (r *reader) within(e Entry) Entry {
	e.Offset, e.End = max(e.Offset, r.unread.From), min(e.End, r.unread.To)
	return e
}
