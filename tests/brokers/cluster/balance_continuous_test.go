package cluster_test

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// writeFor writes 10 kB a second to each of the first partitions of a topic.
func writeFor(g fixture.ScalingCluster, seconds int, topic string, partitions int32) {
	g.T.Helper()
	for range seconds {
		next := time.After(time.Second)
		var records []*kgo.Record
		for p := range partitions {
			records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: make([]byte, 10_000)})
		}
		if err := g.Admin.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
			g.T.Fatal(err)
		}
		<-next
	}
}

func TestLoad_IsShownByBrokerAndTopic(t *testing.T) {
	fixture.WithScalingCluster(t, 1, 3, func(g fixture.ScalingCluster) {
		g.CreateTopic(g.Admin, "orders", 1, 3)
		g.CreateTopic(g.Admin, "idle", 3, 3)
		if s := g.AwaitPlan("a plan", func(reassignment.Status) bool { return true }); s.TrafficKnown || s.TrafficUnknown == "" {
			t.Errorf("a new cluster claims to know its traffic: %+v", s)
		}
		writeFor(g, 40, "orders", 1)
		var load loadmeter.Status
		body, err := brokertest.ReportOf(g.T, g.Admin, kafka.NoBroker, report.LoadRoute.Path)
		if err != nil || json.Unmarshal(body, &load) != nil {
			g.T.Fatalf("%v: %s", err, body)
		}
		isRight := func(rate int64) bool { return rate > 9000 && rate < 11_000 }
		leader := g.Leader(g.Admin, "orders", 0).ID
		topics := slices.Collect(maps.Values(load.Topics))
		if len(topics) != 1 || !isRight(topics[0].In) || topics[0].Out != 0 || !isRight(load.Brokers[leader].In) ||
			load.Brokers[leader%3+1].In != 0 || bytes.Contains(body, []byte("orders")) {
			t.Errorf("with 10 kB/s to broker %d, the load is %s", leader, body)
		}
		s := g.AwaitPlan("the traffic", func(s reassignment.Status) bool { return s.TrafficKnown })
		if !isRight(s.Brokers[leader%3].Now.WriteRate) {
			t.Errorf("a follower's writes are wrong: %+v", s.Brokers)
		}
	}, config.BalanceWindowKey, "360000")
}

// An empty broker gets replicas until the budget is spent, and a new controller does not renew the budget.
func TestContinuous_TheBudgetOutlivesTheController(t *testing.T) {
	fixture.WithScalingCluster(t, 2, 4, func(g fixture.ScalingCluster) {
		g.MustIntend(wire.IntentDrain, 4)
		g.CreateTopic(g.Admin, "orders", 16, 3)
		writeFor(g, 10, "orders", 16)
		g.MustIntend(wire.IntentCancelDrain, 4)
		g.SetForAll(g.Admin, config.ContinuousBalanceKey, "true")
		writeFor(g, 60, "orders", 16)
		before := g.AwaitPlan("the moves", func(s reassignment.Status) bool {
			return s.Brokers[3].Now.Replicas > 0 && s.RunningCount+s.PlannedCount == 0
		})
		c := before.Continuous
		moved := slices.ContainsFunc(c.Decisions, func(d reassignment.LoggedDecision) bool { return d.Moves > 0 && d.Reason != "" })
		if !moved || c.BytesLeft >= c.BytesPerDay || before.Brokers[3].Now.Replicas > 5 {
			g.T.Fatalf("broker 4 has %d replicas of 100 kB or more after %+v", before.Brokers[3].Now.Replicas, *c)
		}
		g.StopAll()
		g.StartAll()
		writeFor(g, 60, "orders", 16)
		after := g.AwaitPlan("a decision", func(s reassignment.Status) bool { return len(s.Continuous.Decisions) > 0 })
		if after.Continuous.BytesLeft != c.BytesLeft || after.Brokers[3].Now.Replicas != before.Brokers[3].Now.Replicas {
			t.Errorf("a new controller has spent more, or has forgotten: %+v, before %+v", *after.Continuous, *c)
		}
	}, config.BalanceWindowKey, "48000", config.BalanceBudgetKey, "600000")
}
