package datadir

import (
	"slices"

	"holdfast/internal/storage/journal"
)

// While a log has appends in the bulk lane (an fsync of the segment), its later appends must take the same
// lane. Under load the next append always arrives before the previous one is durable, so a single stall would keep
// a busy log in the bulk lane forever. Appends that the journal would otherwise take therefore keep a copy of their
// bytes. Once the preceding group has entered a flush round, the copies are queued for the journal and need no
// fsync.

// copiesMax limits the copies of all logs, in bytes.
const copiesMax = 3 << 20

// keepCopy saves a copy of an append's bytes, so that the append can later move from the bulk lane to the journal.
// The journal has `room` bytes for the log. Call keepCopy before adding the append to s, which is a slot of g.
func (g *group) keepCopy(s *slot, e *journal.Entry, data []byte, room int64) {
	whole := len(s.later) == 0 || len(s.copies) > 0
	if !whole || s.copied+e.Length > room || g.copied+e.Length > copiesMax {
		g.dropCopies(s)
		return
	}
	own := *e
	own.Payload = slices.Clone(data)
	s.copies = append(s.copies, own)
	s.copied += e.Length
	g.copied += e.Length
}

// dropCopies forgets the copies of a slot of g, whose appends then stay in the bulk lane.
func (g *group) dropCopies(s *slot) {
	g.copied -= s.copied
	s.copies, s.copied = nil, 0
}

// leaveLaneLocked moves the logs whose appends were all copied from the only group in the bulk lane to the queue of
// flush rounds. No log moves if a caller is waiting for the group, because that caller may have added a journal
// fence to the group.
func (d *Dir) leaveLaneLocked() {
	g := d.mu.bulk
	if g.copied == 0 || len(g.waiting) > 0 {
		return
	}
	slots := g.slots
	g.slots, g.copied = nil, 0
	for _, s := range slots {
		if len(s.copies) == 0 || s.gap || s.state.fenced >= d.mu.queue.first {
			s.copies, s.copied = nil, 0
			*g.slotOf(s.state) = s
			continue
		}
		s.state.bulk--
		var last *group
		for i := range s.copies {
			last = d.queueLocked(s.state, s.target, &s.copies[i], s.copies[i].Payload)
		}
		for _, x := range s.later {
			last.left = append(last.left, x.segment)
		}
	}
}
