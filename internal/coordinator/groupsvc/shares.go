package groupsvc

import (
	"encoding/binary"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/coordinator/sharegroup"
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

// ShareHeartbeat handles a validated ShareGroupHeartbeat request. The ticket's value is a
// *wire.ShareGroupHeartbeatResponse. The request reaches the state machine even while the log accepts no records,
// so that sessions are still renewed.
func (c *Coordinator) ShareHeartbeat(w *purgatory.Waiter, who groupconsumer.Caller, q *wire.ShareGroupHeartbeatRequest) *Ticket {
	return c.shardOf(q.GroupID).Call(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().Heartbeat(now, id, who, q)
	})
}

// StoreSharePartition handles one entry of a StoreQueues request, in which a partition leader loads or writes the
// state of a share-partition. The ticket's value is a wire.StoreQueuesResponseQueue.
func (c *Coordinator) StoreSharePartition(w *purgatory.Waiter, q *wire.StoreQueuesRequestQueue) *Ticket {
	var random [8]byte
	if q.Number == 0 {
		c.o.Rand.Read(random[:])
	}
	token := int64(binary.BigEndian.Uint64(random[:])) | 1 // set the low bit, because the token 0 means "no owner"
	return c.shardOf(q.Group).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().Store(now, id, q, token)
	})
}

// ResetShares sets the start offsets of share-partitions, and fills in the leader epoch of each entry of `to`. The
// ticket's value is a kafka.ErrorCode. If a partition does not exist any more, the call fails with
// COORDINATOR_LOAD_IN_PROGRESS so that the caller looks up the partitions again.
func (c *Coordinator) ResetShares(w *purgatory.Waiter, name string, to []sharegroup.ResetTarget) *Ticket {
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

// InheritShares stores the topic subscriptions that a share group has in another cluster. The ticket's value is a
// kafka.ErrorCode.
func (c *Coordinator) InheritShares(w *purgatory.Waiter, name string, topics []string) *Ticket {
	return c.shardOf(name).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().Inherit(now, id, name, topics)
	})
}

// DeleteShares handles DeleteShareGroupOffsets for `topics`, which maps topic ids to names. The ticket's value is a
// kafka.ErrorCode.
func (c *Coordinator) DeleteShares(w *purgatory.Waiter, name string, topics map[kafka.TopicID]string) *Ticket {
	return c.shardOf(name).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Shares().DeleteStates(now, id, name, topics)
	})
}

// DescribeShares handles one group of a ShareGroupDescribe request. The ticket's value is a
// wire.ShareGroupDescribeResponseGroup.
func (c *Coordinator) DescribeShares(w *purgatory.Waiter, name string) *Ticket {
	return coordruntime.Read(c.shardOf(name), w, func(m *groups) group.Read[wire.ShareGroupDescribeResponseGroup] {
		return m.Shares().Describe(name)
	})
}

// ShareStates reads the share-partitions of a group, including those that have no stored state yet. The ticket's
// value is a []sharegroup.State.
func (c *Coordinator) ShareStates(w *purgatory.Waiter, name string) *Ticket {
	return coordruntime.Read(c.shardOf(name), w, func(m *groups) group.Read[[]sharegroup.State] { return m.Shares().States(name) })
}

// ShareSubscriptions reads the names of the topics that a share group subscribes to, whether or not the topics
// exist. The ticket's value is a []string.
func (c *Coordinator) ShareSubscriptions(w *purgatory.Waiter, name string) *Ticket {
	return coordruntime.Read(c.shardOf(name), w, func(m *groups) group.Read[[]string] { return m.Shares().Subscriptions(name) })
}

// AllShareStates returns the stored share-partition states of all groups that are loaded on this broker. The states
// may include changes that are not committed yet.
func (c *Coordinator) AllShareStates() (all []sharegroup.State) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) { all = append(all, m.Shares().AllStates().Value...) })
	}
	return all
}

// AllSharePartitions returns the entries of both AllShareStates and UninitializedShares. Both lists of a shard are
// read under one lock, so that a share-partition that is just being initialized is not missed.
func (c *Coordinator) AllSharePartitions() (all []sharegroup.State) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) {
			all = append(append(all, m.Shares().AllStates().Value...), m.Shares().Uninitialized()...)
		})
	}
	return all
}

// UninitializedShares returns the partitions that share groups on this broker subscribe to and that have no stored
// share-partition state yet.
func (c *Coordinator) UninitializedShares() (all []sharegroup.State) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) { all = append(all, m.Shares().Uninitialized()...) })
	}
	return all
}

// UnverifiedShares returns the share-partitions whose log may have been truncated since their state was stored. The
// entries only identify the group and the partition.
func (c *Coordinator) UnverifiedShares() (all []sharegroup.State) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) { all = append(all, m.Shares().Unverified()...) })
	}
	return all
}

// SharesToLoad returns a channel that is signalled when UninitializedShares or UnverifiedShares may have new
// entries.
func (c *Coordinator) SharesToLoad() <-chan struct{} { return c.unbegun }

func (c *Coordinator) signalSharesToLoad() { clock.Signal(c.unbegun) }
