package coord

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// KeepsMissed reports whether gaps may be stored: an older broker may have to load what is written.
func (c *Coordinator) KeepsMissed() bool { return c.o.Image().FeatureLevel() >= meta.LevelUnread }

// NoteRemovals handles TellRemovals, with one ticket for each of its coordinators: kafka.ErrorCode.
func (c *Coordinator) NoteRemovals(w *purgatory.Waiter, q *wire.TellRemovalsRequest) []*Ticket {
	removals, tickets := group.NewRemovals(q.Removals), make([]*Ticket, len(q.Coordinators))
	for i, to := range q.Coordinators {
		if !c.KeepsMissed() { // the metadata here is behind the leader's
			tickets[i] = Refused(w, kafka.ErrCoordinatorLoadInProgress)
			continue
		}
		tickets[i] = c.host.Shard(kafka.PartitionIndex(to.Partition)).CallWrite(w,
			func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
				return m.NoteRemovals(now, id, removals, int(to.Heard))
			})
	}
	return tickets
}

// NoteRest stores the gap of an offset that has expired, if its group is still coordinated here.
func (c *Coordinator) NoteRest(r group.Rest) {
	if c.KeepsMissed() {
		c.shardOf(r.Group).Tell(func(m *groups, now kafka.Timestamp) group.Effects { return m.NoteRest(now, r) })
	}
}

// EndExpiry deletes offsets that were due, and stores their gaps.
func (c *Coordinator) EndExpiry(rests []group.Rest) {
	byGroup := map[string][]group.Rest{}
	for _, r := range rests {
		byGroup[r.Group] = append(byGroup[r.Group], r)
	}
	for _, name := range slices.Sorted(maps.Keys(byGroup)) {
		c.shardOf(name).Tell(func(m *groups, now kafka.Timestamp) group.Effects { return m.EndExpiry(now, name, byGroup[name]) })
	}
}

// AcceptMissed drops the gaps that an operator has seen: kafka.ErrorCode.
func (c *Coordinator) AcceptMissed(w *purgatory.Waiter, name string, seen []wire.DeleteGroupsRequestAccepted) *Ticket {
	return c.shardOf(name).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.AcceptMissed(now, id, name, seen)
	})
}

// DescribeMissed is Describe with the group's gaps.
func (c *Coordinator) DescribeMissed(w *purgatory.Waiter, version int16, name string) *Ticket {
	return host.Read(c.shardOf(name), w, func(m *groups) group.Read[wire.DescribeGroupsResponseGroup] {
		return m.DescribeMissed(version, name)
	})
}

// Missed lists what the groups that are coordinated here and loaded have missed, the largest first.
func (c *Coordinator) Missed() (all []group.MissedTotal) {
	for _, s := range c.host.Shards() {
		s.Look(func(m *groups) { all = m.AppendMissed(all) })
	}
	slices.SortFunc(all, func(a, b group.MissedTotal) int {
		return cmp.Or(cmp.Compare(b.Offsets, a.Offsets), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	return all
}

// MissedCount is how many offsets groups were found to have missed since this broker started.
func (c *Coordinator) MissedCount() int64 { return c.missed.Load() }
