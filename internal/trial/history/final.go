package history

import "holdfast/internal/protocol/kafka"

// FinalRead is one complete read of a log from its start to its end, after
// every fault has been healed and every writer has its answers.
type FinalRead struct {
	c    *Checker
	r    Reader
	tp   kafka.TopicPartition
	key  int32
	next map[Writer]uint32
}

// BeginFinalRead starts a complete read of tp by reader r.
func (c *Checker) BeginFinalRead(r Reader, tp kafka.TopicPartition) *FinalRead {
	return &FinalRead{c: c, r: r, tp: tp, key: c.key(tp), next: map[Writer]uint32{}}
}

// Poll records the next record of the read.
func (f *FinalRead) Poll(offset kafka.Offset, v Value) {
	s, sent := f.c.poll(f.r, f.key, offset, v)
	if !sent {
		return
	}
	switch next := f.next[v.Writer]; {
	case s.is(inFinal): // standing twice: told by poll
	case v.Counter >= next:
		f.next[v.Writer] = v.Counter + 1
	case !s.is(reordered):
		s.marks |= reordered
		f.c.find(Reorder, f.key, offset, "%s offset %d: %s stands behind w%d:%d", f.tp, offset, v, v.Writer, next-1)
	}
	s.marks |= inFinal
	f.c.store(v, s)
}

// PollCorrupt records bytes that Decode refused.
func (f *FinalRead) PollCorrupt(offset kafka.Offset, cause error) {
	f.c.PollCorrupt(f.r, f.tp, offset, cause)
}

// PollForeign records a record of somebody who is not part of the history.
func (f *FinalRead) PollForeign(offset kafka.Offset) { f.c.PollForeign(f.r, f.tp, offset) }

// Resume goes on as another reader, behind offsets that were deleted during the read.
func (f *FinalRead) Resume(r Reader) { f.r = r }

// End closes the read: the log ended at end. Whatever was acknowledged or seen
// and did not come is lost.
func (f *FinalRead) End(end kafka.Offset) {
	f.c.EndOffset(f.tp, end, f.c.partitions[f.key].end)
	f.EndWithin(Reach{End: end, Whole: true})
}

// Reach is how much of a log a read has seen.
type Reach struct {
	// Start is the offset below which records of the history may have been deleted on purpose; 0: none were.
	Start kafka.Offset
	End   kafka.Offset // where the read stopped
	Whole bool         // the log is known to have nothing behind End
}

// covers reports whether the read would have seen a record at the offset; at NoOffset: wherever it is.
func (r Reach) covers(offset kafka.Offset) bool {
	if offset == kafka.NoOffset {
		return r.Start == 0 && r.Whole
	}
	return (r.Start == 0 || offset >= r.Start) && (offset < r.End || r.Whole)
}

// Tally is what one read has found of the acknowledged records of a log: each is present, lost or undecided.
type Tally struct {
	Present, Lost, Undecided int64
	Withdrawn                int64  // records without an acknowledgement that a reader was given, and that are gone
	Spans                    []Span // of the kinds LostWrite, Undecided and Withdrawn
}

// EndWithin closes a read that may have seen only a part of the log. A record that did not come is lost if the
// read has covered its offset, or if something else is known to have taken that.
func (f *FinalRead) EndWithin(reach Reach) Tally {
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
			f.lose(v, s, "%s of %s acknowledged at %d; the log ends at %d", reach.End)
		case s.outcome == acked:
			t.Undecided++
			where.add(Undecided, f.tp, s.at())
		case s.seen != kafka.NoOffset && gone:
			t.Withdrawn++
			where.add(Withdrawn, f.tp, s.seen)
			f.lose(v, s, "%s of %s was read at %d, and is gone; the log ends at %d", reach.End)
		}
	}
	t.Spans = where.list
	return t
}

// lose reports a record as lost, once.
func (f *FinalRead) lose(v Value, s send, format string, end kafka.Offset) {
	if s.is(lost) {
		return
	}
	s.marks |= lost
	f.c.store(v, s)
	f.c.find(LostWrite, f.key, s.at(), format, v, f.tp, s.at(), end)
}
