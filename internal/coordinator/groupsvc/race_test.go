package groupsvc

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/coordruntime/runtimetest"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// stepped is a coordinator of one partition that has no goroutines.
func stepped(t *testing.T) (*Coordinator, *runtimetest.Broker) {
	b, settings := runtimetest.New(t, OffsetsTopic, 1), config.Default()
	o := Options{Image: b.Image, Clock: b.Clock, Rand: b.Rand, Log: slog.New(slog.DiscardHandler)}
	c := newOn(o, b, func() *config.Broker { return settings }, b.Wall)
	c.steps()
	return c, b
}

func (c *Coordinator) steps() {
	for c.host.Step() == 0 {
	}
}

// TestCommit_OfATopicThatHasJustGone: who looked the topic up before it was
// deleted, and comes after its offsets were, commits nothing: nobody would ever
// delete that offset. The client is told to come again, and then hears that there
// is no such topic.
func TestCommit_OfATopicThatHasJustGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := stepped(t)
		q := wire.NewOffsetCommitRequest()
		q.Group, q.Generation = "g", -1
		q.Topics = []wire.OffsetCommitRequestTopic{{Topic: "t", TopicID: [16]byte{1},
			Partitions: []wire.OffsetCommitRequestTopicPartition{{Partition: 0, Offset: 7}, {Partition: 1, Offset: 8}}}}
		ticket := c.Commit(purgatory.New(1, func() {}), 9, &q)
		o, ok := ticket.Outcome()
		if !ok || o.Code != kafka.ErrCoordinatorLoadInProgress {
			t.Errorf("outcome %+v (%v), want COORDINATOR_LOAD_IN_PROGRESS", o, ok)
		}
		topics := -1
		c.shardOf("g").Inspect(func(m *groups) { topics = len(m.Topics()) })
		if topics != 0 {
			t.Errorf("%d topics have offsets", topics)
		}
	})
}
