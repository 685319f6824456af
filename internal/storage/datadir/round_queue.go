package datadir

import "slices"

// A heavy load of small batches has more bytes in flight than one journal write should carry, because every other
// append would wait for that write. The appends therefore queue as several flush rounds. An append joins the first
// round that has room for it and is not before the previous append of its log. Every round keeps room for little
// appends, so a little append to an otherwise idle log waits only for the round in progress and for its own.

// roundQueue holds the flush rounds that have not begun. Dir.mu guards the queue.
type roundQueue struct {
	groups []*group // never empty; only the first group may be empty, and then it is the only one
	first  uint64   // the number of groups[0]; numbers begin at 1
	bytes  int64    // the payload of all groups
	taken  *group   // the round in progress, or the last one
	free   []*group // empty groups, which keep their buffers
}

func newRoundQueue() roundQueue { return roundQueue{groups: []*group{{}}, first: 1, taken: &group{}} }

// next returns the group of the next flush round.
func (q *roundQueue) next() *group { return q.groups[0] }

// last returns the group that becomes durable after all others, and its number.
func (q *roundQueue) last() (*group, uint64) {
	n := len(q.groups) - 1
	return q.groups[n], q.first + uint64(n)
}

// slotFor returns the group that takes `bytes` more of the log, and the log's slot there. A round is full at `full`
// bytes, except for little appends.
func (q *roundQueue) slotFor(s *logState, bytes, full int64) (*group, *slot) {
	if s.queued+bytes <= littlePerLog {
		full = roundBytesMax + littleRoom
	}
	i := int(max(s.round, q.first) - q.first)
	for i < len(q.groups) && q.groups[i].round.Len() > 0 && q.groups[i].round.Bytes()+bytes > full {
		i++
	}
	if i == len(q.groups) {
		q.groups = append(q.groups, q.newGroup())
	}
	g := q.groups[i]
	s.round = q.first + uint64(i)
	s.queued += bytes
	q.bytes += bytes
	return g, g.slotOf(s)
}

func (q *roundQueue) newGroup() *group {
	n := len(q.free) - 1
	if n < 0 {
		return &group{}
	}
	g := q.free[n]
	q.free = slices.Delete(q.free, n, n+1)
	return g
}

// take removes the next group from the queue. The previous round must have ended.
func (q *roundQueue) take() *group {
	g := q.groups[0]
	for i := range g.slots {
		g.slots[i].state.queued -= g.slots[i].small
		q.bytes -= g.slots[i].small
	}
	if g.appends <= 1 && len(q.groups) == 1 { // the burst is over
		q.free = nil
	}
	q.free, q.taken = append(q.free, q.taken), g
	q.groups = slices.Delete(q.groups, 0, 1)
	q.first++
	if len(q.groups) == 0 {
		q.groups = append(q.groups, q.newGroup())
	}
	return g
}
