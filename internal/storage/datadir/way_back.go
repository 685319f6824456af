package datadir

import (
	"slices"

	"holdfast/internal/storage/journal"
)

// An append follows its log into the bulk lane. On a slow disk the next one always comes before that is durable, so
// that one stall would keep a busy log there for good. Such appends therefore keep a copy of their bytes. When the
// group before them has gone into a round, they take the next round, and need no sync.

// keepCopy comes before the append is added to s, a slot of g.
func (g *group) keepCopy(s *slot, e *journal.Entry, data []byte, r *router) {
	whole := len(s.later) == 0 || len(s.copies) > 0
	bytes := g.copied + journal.EntryMax + e.Length
	if !whole || !r.takesAll(bytes) {
		s.copies = nil
		return
	}
	own := *e
	own.Payload = slices.Clone(data)
	s.copies = append(s.copies, own)
	g.copied = bytes
}

// leaveLane moves the logs that have copies from g, the only group in the bulk lane, to the empty group of the next round.
// It reports whether there were any. Who waits for g may have put a fence into it: then all stay.
func (g *group) leaveLane(next *group) bool {
	if g.copied == 0 || len(g.waiting) > 0 {
		return false
	}
	slots := g.slots
	g.slots, g.copied = nil, 0
	for _, s := range slots {
		if len(s.copies) == 0 || s.gap {
			s.copies = nil
			*g.slotOf(s.state) = s
			continue
		}
		s.state.bulk--
		to := next.slotOf(s.state)
		to.target, to.end = s.target, s.end
		for i := range s.copies {
			next.round.Add(&s.copies[i], s.copies[i].Payload)
			to.small += s.copies[i].Length
			next.appends++
		}
		for _, x := range s.later {
			next.left = append(next.left, x.segment)
		}
	}
	return !next.empty()
}
