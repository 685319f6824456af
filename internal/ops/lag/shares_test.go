package lag

import (
	"testing"
	"time"

	"holdfast/internal/ops/leaders"
	"holdfast/internal/protocol/wire"
)

// Kafka reports no age for a share group, so FindAges must know where to read the oldest job, and when it was asked for.
func TestShareOffsets_FromKafkaCanBeAged(t *testing.T) {
	at, leader, asOf := TopicPartition{"jobs", 0}, leaders.Partition{Leader: 3}, time.Unix(1000, 0)
	var g Group
	g.applyShareOffsets([]wire.DescribeShareGroupOffsetsResponseGroupTopic{{Topic: at.Topic,
		Partitions: []wire.DescribeShareGroupOffsetsResponseGroupTopicPartition{{StartOffset: 4, Lag: 6}}}},
		&logOffsets{routes: map[TopicPartition]leaders.Partition{at: leader}}, asOf)
	if p := g.Offsets[0]; p.route != leader || !p.asOf.Equal(asOf) {
		t.Errorf("got the route %+v at %v, want %+v at %v", p.route, p.asOf, leader, asOf)
	}
}
