package datadir

import (
	"slices"

	"holdfast/internal/storage/journal"
)

// While a log has appends in the bulk lane (direct fsync of the segment), its later appends must take the same
// lane. On a slow disk the next append always arrives before the previous one is durable, so a single stall would
// keep a busy log in the bulk lane forever. Such appends therefore keep a copy of their bytes. Once the preceding
// group has entered a flush round, the copies go into the next journal write and need no fsync.

// keepCopy saves a copy of an append's bytes, so that the append can later move from the bulk lane to the journal.
// Call keepCopy before adding the append to s, which is a slot of g.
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

// leaveLane moves the logs whose appends were all copied from g, the only group in the bulk lane, to the empty
// group `next` of the next flush round. It reports whether any log moved. No log moves if a caller is waiting for
// g, because that caller may have added a journal fence to g.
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
