package groupsvc

import (
	"maps"
	"slices"

	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// NoteRemovals handles a TellRemovals request, in which a partition leader reports deleted offset ranges. It
// returns one ticket for each entry of q.Coordinators. Each ticket's value is a kafka.ErrorCode.
func (c *Coordinator) NoteRemovals(w *purgatory.Waiter, q *wire.TellRemovalsRequest) []*Ticket {
	removals, tickets := group.NewRemovals(q.Removals), make([]*Ticket, len(q.Coordinators))
	for i, to := range q.Coordinators {
		tickets[i] = c.host.Shard(kafka.PartitionIndex(to.Partition)).CallWrite(w,
			func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
				return m.NoteRemovals(now, id, removals, int(to.Heard))
			})
	}
	return tickets
}

// EndExpiry deletes the committed offsets whose retention has ended, and records the unread records after each
// offset as missed.
func (c *Coordinator) EndExpiry(unread []group.UnreadRange) {
	byGroup := map[string][]group.UnreadRange{}
	for _, r := range unread {
		byGroup[r.Group] = append(byGroup[r.Group], r)
	}
	for _, name := range slices.Sorted(maps.Keys(byGroup)) {
		c.shardOf(name).Command(func(m *groups, now kafka.Timestamp) group.Effects { return m.EndExpiry(now, name, byGroup[name]) })
	}
}

// AcceptMissed deletes the group's gaps (missed offset ranges) that an operator has acknowledged. The ticket's
// value is a kafka.ErrorCode.
func (c *Coordinator) AcceptMissed(w *purgatory.Waiter, name string, seen []wire.DeleteGroupsRequestAccepted) *Ticket {
	return c.shardOf(name).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.AcceptMissed(now, id, name, seen)
	})
}

// DescribeMissed works like Describe, and also returns the offset ranges that the group has missed.
func (c *Coordinator) DescribeMissed(w *purgatory.Waiter, version int16, name string) *Ticket {
	return coordruntime.Read(c.shardOf(name), w, func(m *groups) group.Read[wire.DescribeGroupsResponseGroup] {
		return m.DescribeMissed(version, name)
	})
}

// EachMissed calls `visit` with the missed offsets of each group and topic, for the groups that are loaded on this
// broker. The calls are made under the lock of a shard, so `visit` must not block. See group.Machine.EachMissed.
func (c *Coordinator) EachMissed(visit func(group.MissedTotal)) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) { m.EachMissed(visit) })
	}
}

// MissedCount returns the total number of offsets that groups were found to have missed since this broker started.
func (c *Coordinator) MissedCount() int64 { return c.missed.Load() }
