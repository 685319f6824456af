package groupsvc

import (
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// Positions handles a FindPositions request, in which a partition leader asks for the committed offsets of groups.
// The waiter w gets one arrival per group. Call `response` once, after all arrivals or after a timeout. A group
// whose result is not ready by then gets REQUEST_TIMED_OUT.
func (c *Coordinator) Positions(w *purgatory.Waiter, q *wire.FindPositionsRequest) (response func() *wire.FindPositionsResponse) {
	tickets := make([]*Ticket, len(q.Groups))
	for i := range q.Groups {
		asked := &q.Groups[i]
		s := c.shardOf(asked.Group)
		if s != nil && s.Epoch() != kafka.LeaderEpoch(asked.CoordinatorEpoch) {
			tickets[i] = Refused(w, kafka.ErrNotCoordinator)
			continue
		}
		tickets[i] = coordruntime.Read(s, w, func(m *groups) group.Read[wire.FindPositionsResponseGroup] { return m.Positions(asked) })
	}
	return func() *wire.FindPositionsResponse {
		out := &wire.FindPositionsResponse{Groups: make([]wire.FindPositionsResponseGroup, len(tickets))}
		for i, t := range tickets {
			switch o, ok := t.Outcome(); {
			case !ok:
				t.Abandon()
				out.Groups[i].ErrorCode = int16(kafka.ErrRequestTimedOut)
			case o.Code != kafka.ErrNone:
				out.Groups[i].ErrorCode = int16(o.Code)
			default:
				out.Groups[i] = o.Value.(wire.FindPositionsResponseGroup)
			}
		}
		return out
	}
}

// Committed reads the committed offsets of all groups in one partition of __consumer_offsets, for a backup. The
// ticket's value is a []group.Committed.
func (c *Coordinator) Committed(w *purgatory.Waiter, index kafka.PartitionIndex) *Ticket {
	return coordruntime.Read(c.host.Shard(index), w, func(m *groups) group.Read[[]group.Committed] { return m.Committed() })
}
