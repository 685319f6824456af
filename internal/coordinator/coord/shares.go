package coord

import (
	"encoding/binary"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/consumer"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

func (c *Coordinator) shareSettings(name string) group.ShareSettings {
	b := c.settings()
	g := b.ShareGroupInForce(c.o.Image().Config(meta.GroupResource(name)))
	return group.ShareSettings{Session: kafka.Timestamp(g.SessionTimeout.Milliseconds()),
		Interval: kafka.Timestamp(g.HeartbeatInterval.Milliseconds()), MaxSize: b.ShareGroups.MaxSize}
}

// ShareHeartbeat handles a well-formed ShareGroupHeartbeat: *wire.ShareGroupHeartbeatResponse. The machine sees it even when the
// log has no room, so that sessions go on.
func (c *Coordinator) ShareHeartbeat(w *purgatory.Waiter, who consumer.Caller, q *wire.ShareGroupHeartbeatRequest) *Ticket {
	return c.shardOf(q.GroupID).Call(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().Heartbeat(now, id, who, q)
	})
}

// StoreQueue handles one load or write of StoreQueues: wire.StoreQueuesResponseQueue.
func (c *Coordinator) StoreQueue(w *purgatory.Waiter, q *wire.StoreQueuesRequestQueue) *Ticket {
	var random [8]byte
	if q.Number == 0 {
		c.o.Rand.Read(random[:])
	}
	token := int64(binary.BigEndian.Uint64(random[:])) | 1 // 0 is nobody's
	return c.shardOf(q.Group).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().Store(now, id, q, token)
	})
}

// ResetShares sets where share-partitions start: kafka.ErrorCode. The targets' epochs are filled in here. Where a partition
// does not exist any more the caller has to look again: COORDINATOR_LOAD_IN_PROGRESS.
func (c *Coordinator) ResetShares(w *purgatory.Waiter, name string, to []share.Target) *Ticket {
	withEpochs := func() kafka.ErrorCode {
		image := c.o.Image()
		for i := range to {
			p, found := image.Partition(to[i].TopicIDPartition)
			if !found {
				return kafka.ErrCoordinatorLoadInProgress
			}
			to[i].Epoch = p.LeaderEpoch
		}
		return kafka.ErrNone
	}
	return c.shardOf(name).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().Reset(now, id, name, to)
	}, withEpochs)
}

// InheritShares stores the subscriptions that a share group has in another cluster: kafka.ErrorCode.
func (c *Coordinator) InheritShares(w *purgatory.Waiter, name string, topics []string) *Ticket {
	return c.shardOf(name).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().Inherit(now, id, name, topics)
	})
}

// DeleteShares handles DeleteShareGroupOffsets for topics, with their names: kafka.ErrorCode.
func (c *Coordinator) DeleteShares(w *purgatory.Waiter, name string, topics map[kafka.TopicID]string) *Ticket {
	return c.shardOf(name).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().DeleteStates(now, id, name, topics)
	})
}

// DescribeShares handles one group of ShareGroupDescribe: wire.ShareGroupDescribeResponseGroup.
func (c *Coordinator) DescribeShares(w *purgatory.Waiter, name string) *Ticket {
	return host.Read(c.shardOf(name), w, func(m *groups) group.Read[wire.ShareGroupDescribeResponseGroup] {
		return m.Shares().Describe(name)
	})
}

// ShareStates has the share-partitions of a group, also those that have not begun: []share.State.
func (c *Coordinator) ShareStates(w *purgatory.Waiter, name string) *Ticket {
	return host.Read(c.shardOf(name), w, func(m *groups) group.Read[[]share.State] { return m.Shares().States(name) })
}

// ShareSubscriptions has the topics that a group reads, whether or not they exist: []string.
func (c *Coordinator) ShareSubscriptions(w *purgatory.Waiter, name string) *Ticket {
	return host.Read(c.shardOf(name), w, func(m *groups) group.Read[[]string] { return m.Shares().Subscriptions(name) })
}

// AllShareStates lists those of the groups that are coordinated here and loaded. They may not be committed yet.
func (c *Coordinator) AllShareStates() (all []share.State) {
	for _, s := range c.host.Shards() {
		s.Look(func(m *groups) { all = append(all, m.Shares().AllStates().Value...) })
	}
	return all
}

// AllQueues is AllShareStates with those that have not begun. It looks at both at once, or one that begins could be in neither.
func (c *Coordinator) AllQueues() (all []share.State) {
	for _, s := range c.host.Shards() {
		s.Look(func(m *groups) { all = append(append(all, m.Shares().AllStates().Value...), m.Shares().Unbegun()...) })
	}
	return all
}

// Unbegun lists the partitions that the share groups here read, and that have no state yet.
func (c *Coordinator) Unbegun() (all []share.State) {
	for _, s := range c.host.Shards() {
		s.Look(func(m *groups) { all = append(all, m.Shares().Unbegun()...) })
	}
	return all
}

// DoubtedShares lists the share-partitions whose logs may have been cut since they were stored, without their states.
func (c *Coordinator) DoubtedShares() (all []share.State) {
	for _, s := range c.host.Shards() {
		s.Look(func(m *groups) { all = append(all, m.Shares().Doubted()...) })
	}
	return all
}

// MayBeUnbegun signals that Unbegun or DoubtedShares may have grown.
func (c *Coordinator) MayBeUnbegun() <-chan struct{} { return c.unbegun }

func (c *Coordinator) signalUnbegun() { clock.Signal(c.unbegun) }
