package history

import "holdfast/internal/protocol/kafka"

// FinalRead is one complete read of a partition from start to end, made after all faults have ended and all
// producers have their responses.
type FinalRead struct {
	c    *Checker
	r    Reader
	tp   kafka.TopicPartition
	key  int32
	next map[Writer]uint32
}

// BeginFinalRead starts a complete read of the partition tp by the reader r.
func (c *Checker) BeginFinalRead(r Reader, tp kafka.TopicPartition) *FinalRead {
	return &FinalRead{c: c, r: r, tp: tp, key: c.key(tp), next: map[Writer]uint32{}}
}

// Poll checks the next record of the final read, and reports a record that is out of its producer's order.
func (f *FinalRead) Poll(offset kafka.Offset, v Value) {
	s, sent := f.c.poll(f.r, f.key, offset, v)
	if !sent {
		return
	}
	switch next := f.next[v.Writer]; {
	case s.is(inFinal): // The record is a duplicate, which Checker.poll has already reported.
	case v.Counter >= next:
		f.next[v.Writer] = v.Counter + 1
	case !s.is(reordered):
		s.marks |= reordered
		f.c.find(Reorder, f.key, offset, "%s offset %d: %s stands behind w%d:%d", f.tp, offset, v, v.Writer, next-1)
	}
	s.marks |= inFinal
	f.c.store(v, s)
}

// PollCorrupt records that the value at the offset could not be decoded.
func (f *FinalRead) PollCorrupt(offset kafka.Offset, cause error) {
	f.c.PollCorrupt(f.r, f.tp, offset, cause)
}

// PollForeign records that the offset holds a record from a producer outside the test.
func (f *FinalRead) PollForeign(offset kafka.Offset) { f.c.PollForeign(f.r, f.tp, offset) }

// Resume continues the read as the new reader r, after skipping offsets that were deleted during the read.
func (f *FinalRead) Resume(r Reader) { f.r = r }

// End finishes a read of the whole log, which ended at the offset `end`. Every record that was acknowledged or read
// earlier, but is missing from this read, is reported as lost.
func (f *FinalRead) End(end kafka.Offset) {
	f.c.EndOffset(f.tp, end, f.c.partitions[f.key].end)
	f.EndWithin(Coverage{End: end, Whole: true})
}

// Coverage describes the part of a log that a final read has seen.
type Coverage struct {
	// Start is the offset below which test records may have been deleted on purpose, or 0 if none were.
	Start kafka.Offset
	End   kafka.Offset // End is the offset at which the read stopped.
	Whole bool         // Whole is true if the log is known to have no records from End on.
}

// covers reports whether the read would have seen a record at the offset. For NoOffset it reports whether the read
// saw the entire log.
func (r Coverage) covers(offset kafka.Offset) bool {
	if offset == kafka.NoOffset {
		return r.Start == 0 && r.Whole
	}
	return (r.Start == 0 || offset >= r.Start) && (offset < r.End || r.Whole)
}

// Tally is the result of one final read of a log. Each acknowledged record counts as present, lost or undecided.
type Tally struct {
	Present, Lost, Undecided int64
	// Withdrawn counts unacknowledged records that a consumer had read and that are now missing.
	Withdrawn int64
	Spans     []Span // Spans lists the offset ranges of kind LostWrite, Undecided and Withdrawn.
}

// EndWithin finishes a read that may have seen only part of the log. A missing record is lost if the read covered
// its offset, or if another record is known to have taken that offset. Otherwise it is undecided.
func (f *FinalRead) EndWithin(reach Coverage) Tally {
	var t Tally
	var where spans
	p := f.c.partitions[f.key]
	for i := range p.sent {
		v := unpack(p.sends.get(i))
		s := f.c.send(v)
		gone := reach.covers(s.at()) || s.is(displaced)
		switch {
		case s.is(inFinal):
			s.marks &^= inFinal
			f.c.store(v, s)
			if s.outcome == acked {
				t.Present++
			}
		case s.outcome == acked && gone:
			t.Lost++
			where.add(LostWrite, f.tp, s.at())
			f.reportLost(v, s, "%s of %s acknowledged at %d; the log ends at %d", reach.End)
		case s.outcome == acked:
			t.Undecided++
			where.add(Undecided, f.tp, s.at())
		case s.seen != kafka.NoOffset && gone:
			t.Withdrawn++
			where.add(Withdrawn, f.tp, s.seen)
			f.reportLost(v, s, "%s of %s was read at %d, and is gone; the log ends at %d", reach.End)
		}
	}
	t.Spans = where.list
	return t
}

// reportLost reports a record as lost, unless it was already reported.
func (f *FinalRead) reportLost(v Value, s send, format string, end kafka.Offset) {
	if s.is(lost) {
		return
	}
	s.marks |= lost
	f.c.store(v, s)
	f.c.find(LostWrite, f.key, s.at(), format, v, f.tp, s.at(), end)
}
