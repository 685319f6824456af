package groupsvc

import (
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// ConsumerHeartbeat handles a ConsumerGroupHeartbeat or StreamsGroupHeartbeat request. For the first, the ticket's value is a
// *wire.ConsumerGroupHeartbeatResponse. For the second, it is a *groupconsumer.StreamsReply or a *groupconsumer.Refusal.
// The request reaches the state machine even while the log accepts no records, so that sessions are still renewed.
func (c *Coordinator) ConsumerHeartbeat(w *purgatory.Waiter, r *groupconsumer.Request) *Ticket {
	return c.shardOf(r.Group()).Call(w, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
		return m.Consumers().Heartbeat(now, id, r)
	})
}

// NewMemberID generates a random member id for a member that joins without one.
func (c *Coordinator) NewMemberID() string { return c.freshUUID() }

// DescribeConsumers handles one group of a ConsumerGroupDescribe request. The ticket's value is a
// wire.ConsumerGroupDescribeResponseGroup.
func (c *Coordinator) DescribeConsumers(w *purgatory.Waiter, name string) *Ticket {
	return coordruntime.Read(c.shardOf(name), w, func(m *groups) group.Read[wire.ConsumerGroupDescribeResponseGroup] {
		return m.Consumers().Describe(c.host.Now(), name)
	})
}

// DescribeStreams handles one group of a StreamsGroupDescribe request. The ticket's value is a
// groupconsumer.StreamsDescription.
func (c *Coordinator) DescribeStreams(w *purgatory.Waiter, name string) *Ticket {
	return coordruntime.Read(c.shardOf(name), w, func(m *groups) group.Read[groupconsumer.StreamsDescription] {
		return m.Consumers().DescribeStreams(name)
	})
}

// surroundings gives a group state machine the time, the metadata and the settings that consumer-protocol groups
// need. The methods are called with the shard's lock held.
type surroundings struct{ m *groups }

// Moment implements group.Surroundings.
func (s surroundings) Moment() effect.Moment { return s.m.moment }

// Metadata implements group.Surroundings.
func (s surroundings) Metadata() groupconsumer.Metadata { return s.m.c.metadata(nil) }

// Timing implements group.Surroundings.
func (s surroundings) Timing(name string) (session, interval time.Duration) {
	g := s.m.c.settings().GroupInForce(s.m.c.o.Image().Config(meta.GroupResource(name)))
	return g.SessionTimeout, g.HeartbeatInterval
}

// Streams implements group.Surroundings.
func (s surroundings) Streams(name string) groupconsumer.StreamsSettings {
	image := s.m.c.o.Image()
	g := s.m.c.settings().StreamsGroupInForce(image.Config(meta.GroupResource(name)))
	millis := func(d time.Duration) kafka.Timestamp { return kafka.Timestamp(d.Milliseconds()) }
	return groupconsumer.StreamsSettings{Session: millis(g.SessionTimeout), Interval: millis(g.HeartbeatInterval),
		InitialDelay: millis(g.InitialDelay), Standbys: g.Standbys, StoresRun: image.FeatureLevel() >= meta.LevelRelease090}
}
