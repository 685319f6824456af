package groupsvc

import (
	"context"
	"encoding/hex"

	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// Every call names the waiter that is told when the outcome is there; it must
// wait for one arrival per ticket.

// Join handles JoinGroup: *wire.JoinGroupResponse. It may wait for other members.
func (c *Coordinator) Join(w *purgatory.Waiter, who groupconsumer.Caller, version int16, q *wire.JoinGroupRequest) *Ticket {
	caller := group.Caller{ClientID: who.ClientID, Host: who.Host}
	r := group.JoinRequest{JoinGroupRequest: q, Version: version, Caller: caller, Principal: who.Principal, UserGroups: who.UserGroups,
		NewMemberID: group.MemberIDPrefix(caller.ClientID, q.InstanceID) + "-" + c.freshUUID()}
	return c.shardOf(q.Group).Call(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Join(now, id, r)
	})
}

// freshUUID is a random UUID in its usual text form.
func (c *Coordinator) freshUUID() string {
	var u [16]byte
	c.o.Rand.Read(u[:])
	u[6], u[8] = u[6]&0x0f|0x40, u[8]&0x3f|0x80
	h := hex.EncodeToString(u[:])
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

// Sync handles SyncGroup: *wire.SyncGroupResponse. It may wait for the leader.
func (c *Coordinator) Sync(w *purgatory.Waiter, q *wire.SyncGroupRequest) *Ticket {
	return c.shardOf(q.Group).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Sync(now, id, q)
	})
}

// Heartbeat handles Heartbeat: *wire.HeartbeatResponse.
func (c *Coordinator) Heartbeat(w *purgatory.Waiter, q *wire.HeartbeatRequest) *Ticket {
	return c.shardOf(q.Group).Call(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Heartbeat(now, id, q)
	})
}

// Leave handles LeaveGroup: *wire.LeaveGroupResponse.
func (c *Coordinator) Leave(w *purgatory.Waiter, version int16, q *wire.LeaveGroupRequest) *Ticket {
	return c.shardOf(q.Group).Call(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Leave(now, id, version, q)
	})
}

// Commit handles OffsetCommit of partitions that exist:
// *wire.OffsetCommitResponse. Where one of them does not exist any more the
// caller has to look again: COORDINATOR_LOAD_IN_PROGRESS.
func (c *Coordinator) Commit(w *purgatory.Waiter, version int16, q *wire.OffsetCommitRequest) *Ticket {
	return c.CommitFrom(w, "", version, q)
}

// CommitFrom is Commit for a client on a connection, as in group.CommitRequest.
func (c *Coordinator) CommitFrom(w *purgatory.Waiter, from string, version int16, q *wire.OffsetCommitRequest) *Ticket {
	return c.shardOf(q.Group).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Commit(now, id, group.CommitRequest{OffsetCommitRequest: q, Version: version, Connection: from})
	}, func() kafka.ErrorCode { return c.topicsGone(q) })
}

// topicsGone is the check of a commit. What goes later than this look is forgotten later than the commit.
func (c *Coordinator) topicsGone(q *wire.OffsetCommitRequest) kafka.ErrorCode {
	image := c.o.Image()
	for i := range q.Topics {
		if image.Served().TopicByID(q.Topics[i].TopicID) == nil {
			return kafka.ErrCoordinatorLoadInProgress
		}
	}
	return kafka.ErrNone
}

// DeleteOffsets handles OffsetDelete: *wire.OffsetDeleteResponse.
func (c *Coordinator) DeleteOffsets(w *purgatory.Waiter, q *wire.OffsetDeleteRequest) *Ticket {
	return c.shardOf(q.Group).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.DeleteOffsets(now, id, q)
	})
}

// DeleteGroup handles one group of DeleteGroups: *wire.DeleteGroupsResponse with
// one group.
func (c *Coordinator) DeleteGroup(w *purgatory.Waiter, name string) *Ticket {
	return c.shardOf(name).CallWrite(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.DeleteGroup(now, id, name)
	})
}

// Fetch handles one group of OffsetFetch: wire.OffsetFetchResponseGroup. current says that AwaitCurrent has succeeded since
// the request came, and before its topics were looked up. Without that, an answer that is in doubt is
// COORDINATOR_LOAD_IN_PROGRESS.
func (c *Coordinator) Fetch(w *purgatory.Waiter, from string, q wire.OffsetFetchRequestGroup, requireStable, current bool) *Ticket {
	return coordruntime.Read(c.shardOf(q.Group), w, func(m *groups) group.Read[wire.OffsetFetchResponseGroup] {
		if !current && m.NeedsCurrentMetadata(q) {
			refusal := wire.OffsetFetchResponseGroup{Group: q.Group, ErrorCode: int16(kafka.ErrCoordinatorLoadInProgress)}
			return group.Read[wire.OffsetFetchResponseGroup]{Value: refusal}
		}
		return m.FetchFrom(from, q, requireStable)
	})
}

// IsInDoubt reports whether Fetch needs current metadata, because a topic of the group may have been undeleted.
func (c *Coordinator) IsInDoubt(q wire.OffsetFetchRequestGroup) (doubt bool) {
	c.shardOf(q.Group).Inspect(func(m *groups) { doubt = m.NeedsCurrentMetadata(q) })
	return doubt
}

// AwaitCurrent waits until the metadata here holds everything that was committed before the call.
func (c *Coordinator) AwaitCurrent(ctx context.Context) error { return c.host.AwaitCurrent(ctx) }

// Describe handles one group of DescribeGroups: wire.DescribeGroupsResponseGroup.
func (c *Coordinator) Describe(w *purgatory.Waiter, version int16, name string) *Ticket {
	return coordruntime.Read(c.shardOf(name), w, func(m *groups) group.Read[wire.DescribeGroupsResponseGroup] {
		return m.Describe(version, name)
	})
}

// Shards are the partitions that are hosted here, and with them how many tickets
// List returns. nil stands for one whose log does not open.
type Shards []*shard

// Shards returns what List asks.
func (c *Coordinator) Shards() Shards {
	return append(c.host.Shards(), make(Shards, c.host.Offline())...)
}

// Index returns the partition of __consumer_offsets that the ticket number i of List covers, if that ticket has succeeded.
func (s Shards) Index(i int) kafka.PartitionIndex { return s[i].Index() }

// List handles ListGroups, one ticket for each shard:
// []wire.ListGroupsResponseGroup.
func (s Shards) List(w *purgatory.Waiter, q *wire.ListGroupsRequest) []*Ticket {
	out := make([]*Ticket, len(s))
	for i, one := range s {
		if one == nil { // the list would be wrong, not short
			out[i] = Refused(w, kafka.ErrCoordinatorNotAvailable)
			continue
		}
		out[i] = coordruntime.Read(one, w, func(m *groups) group.Read[[]wire.ListGroupsResponseGroup] {
			if q.Missed {
				return m.ListMissed()
			}
			return m.List(q)
		})
	}
	return out
}
