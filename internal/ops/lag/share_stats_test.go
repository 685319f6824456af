package lag

import (
	"testing"
	"time"

	"holdfast/internal/protocol/wire"
)

func TestQueue_ASumThatLacksAPartitionIsUnknown(t *testing.T) {
	type answer = wire.DescribeShareGroupOffsetsResponseGroupTopicPartition
	counted := wire.QueueFigures{Known: true, End: 9, Waiting: 2, Oldest: -1, ExpiredLocks: 3, IsWaitingExact: true}
	unbegun, whole := answer{StartOffset: -1, Lag: -1}, ShareStats{Waiting: 2, Attempts: Attempts{ExpiredLocks: 3}}
	for name, c := range map[string]struct {
		second answer
		end    int64
		want   ShareStats
		lag    int64
	}{
		"not begun, and empty":     {unbegun, 0, whole, 2},
		"not begun, with jobs":     {unbegun, 10, *unknownShareStats(), Unknown},
		"not begun, and no leader": {unbegun, Unknown, *unknownShareStats(), Unknown},
		"of Kafka":                 {answer{Lag: 4}, 4, *unknownShareStats(), 6},
		"with an upper bound": {answer{Queue: wire.QueueFigures{Known: true, Waiting: 1}}, 1,
			ShareStats{Waiting: 3, Attempts: Attempts{ExpiredLocks: 3}, Bounds: Bounds{WaitingAtMost: true}}, 3},
	} {
		g := Group{Type: Share, Offsets: []PartitionLag{{}, {TopicPartition: TopicPartition{Partition: 1}, Lag: Unknown, End: c.end}}}
		g.Offsets[0].applyShareStats("g", answer{Queue: counted}, time.Time{})
		g.Offsets[1].applyShareStats("g", c.second, time.Time{})
		if g.sumUp(); *g.Queue != c.want || g.Lag != c.lag || (g.Unread == Unknown) == g.Queue.IsKnown() || g.LeastQueue.ExpiredLocks != 3 {
			t.Errorf("%s: lag %d, expired %d, %+v", name, g.Lag, g.Unread, *g.Queue)
		}
	}
}
