package broker_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/groupquery"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// coordinators fakes the group coordinators on brokers 2 and 3, where every group has committed offset 0. Requests
// and responses are encoded and decoded as on the wire.
type coordinators struct{ asked [4]atomic.Int64 }

func (c *coordinators) send(_ context.Context, to kafka.BrokerID, _ peer.Purpose, request, response wire.Message) error {
	c.asked[to].Add(1)
	var q wire.FindPositionsRequest
	if err := q.Decode(request.Append(nil, 0), 0); err != nil {
		return err
	}
	var answer wire.FindPositionsResponse
	for _, g := range q.Groups {
		positions := slices.Repeat([]wire.FindPositionsResponseGroupPosition{{LeaderEpoch: -1}}, len(g.Partitions))
		answer.Groups = append(answer.Groups, wire.FindPositionsResponseGroup{Exists: true, Positions: positions})
	}
	return response.Decode(answer.Append(nil, 0), 0)
}

// waitingRig returns a broker that leads `partitions` partitions. Each has an expired record that is retained only
// because two groups have not consumed it.
func waitingRig(t testing.TB, partitions int) (*rig, *coordinators) {
	r, c := closedRig(t), &coordinators{}
	r.readers = &groupquery.Querier{Self: self, Send: c.send, Clock: r.ground.Clock, Log: slog.New(slog.DiscardHandler)}
	r.open()
	offsets := controller.NewTopic{Name: kafka.OffsetsTopic, Partitions: controller.Default, ReplicationFactor: controller.Default,
		Configs:     []controller.Setting{{Key: "cleanup.policy", Value: new("compact")}},
		Assignments: []controller.Assignment{{Brokers: []kafka.BrokerID{2}}, {Partition: 1, Brokers: []kafka.BrokerID{3}}}}
	orders := controller.NewTopic{Name: "orders", Partitions: controller.Default, ReplicationFactor: controller.Default,
		Configs: []controller.Setting{{Key: config.GroupsKey, Value: new("a,b")}, {Key: "retention.ms", Value: new("0")}}}
	for i := range kafka.PartitionIndex(partitions) {
		orders.Assignments = append(orders.Assignments, controller.Assignment{Partition: i, Brokers: []kafka.BrokerID{self}})
	}
	var made controller.TopicResult
	for _, topic := range []controller.NewTopic{offsets, orders} {
		if made = r.must(controller.CreateTopics{Topics: []controller.NewTopic{topic}}).Topics[0]; made.Code != kafka.ErrNone {
			t.Fatal(made.Message)
		}
	}
	for i := range kafka.PartitionIndex(partitions) {
		r.produce(kafka.TopicIDPartition{TopicID: made.ID, Partition: i}, 10)
	}
	// Wait until every segment has rolled, which happens when a checkpoint closes its file.
	for len(r.GroupRetentionReport().Waits) == 0 || r.GroupRetentionReport().Waits[0].Partitions < partitions {
		<-time.After(50 * time.Millisecond)
		r.pass()
	}
	c.asked = [4]atomic.Int64{}
	return r, c
}

func (r *rig) pass() {
	if err := r.Pass(r.t.Context(), kafka.Timestamp(r.ground.Clock.Now().UnixMilli())); err != nil {
		r.t.Fatal(err)
	}
}

func TestUnread_APassAsksEachCoordinatorOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := waitingRig(t, 30)
		defer r.close()
		r.pass()
		if c.asked[2].Load() != 1 || c.asked[3].Load() != 1 {
			t.Errorf("the coordinators were asked %d and %d times", c.asked[2].Load(), c.asked[3].Load())
		}
	})
}

func BenchmarkUnread_Pass(b *testing.B) {
	for _, partitions := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			r, c := waitingRig(b, partitions)
			defer r.close()
			for b.Loop() {
				r.pass()
			}
			b.ReportMetric(float64(c.asked[2].Load()+c.asked[3].Load())/2/float64(b.N), "requests/coordinator")
		})
	}
}
