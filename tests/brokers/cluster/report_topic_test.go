package cluster_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
)

// A report on one topic must have only the selected partitions and that topic's acks=0 or acks=1 producers, and
// must say why writes are refused.
func TestReport_OnOneTopic(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 2201})
		c := f.Client(kgo.ClientID("hasty"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		f.CreateTopic(c, "orders", 4, 3)
		f.CreateTopic(c, "other", 1, 3)
		f.Produce(c, "orders", 1, 0, 3)
		f.Produce(c, "other", 0, 0, 1)
		leader := f.Leader(c, "orders", 1)
		two := report.PartitionsRoute.Path + report.Selection{Topic: "orders", From: 1, Count: 2}.Query()
		got := brokertest.ReportAs[report.PartitionStatuses](t, c, leader.ID, two).Partitions
		if len(got) != 2 || got[0].Index != 1 || got[1].Index != 2 || got[0].HighWatermark != 3 || got[0].Refused != "" {
			t.Fatalf("partitions 1 and 2 are %+v", got)
		}
		for _, s := range []report.Selection{{Topic: "orders", From: 4}, {Topic: "none"}} {
			if got := brokertest.ReportAs[report.PartitionStatuses](t, c, leader.ID,
				report.PartitionsRoute.Path+s.Query()).Partitions; len(got) > 0 {
				t.Errorf("%+v selects %+v", s, got)
			}
		}
		weak := brokertest.ReportAs[report.WeakAckStatus](t, c, leader.ID, report.WeakAcksRoute.Path+"?topic=orders")
		want := report.WeakClient{Topic: "orders", ClientID: "hasty", Acks: 1, Batches: 3}
		if len(weak.Topics) != 1 || weak.Topics["orders"].One != 3 || len(weak.Clients) != 1 || weak.Clients[0] != want {
			t.Errorf("weak acks are %+v", weak)
		}
		s := brokertest.StatusOf(t, c.Broker(int(leader.ID)), leader.ID)
		if s.Disk == nil || s.Disk.Path != brokertest.DataDir || s.Disk.FlushRounds == 0 || s.Network.BytesIn == 0 || s.Started == 0 {
			t.Errorf("the status is %+v, with the disk %+v", s, s.Disk)
		}
		for _, b := range f.Brokers {
			if b != leader {
				b.Kill(1)
			}
		}
		<-time.After(time.Minute)
		if got := brokertest.ReportAs[report.PartitionStatuses](t, c, leader.ID, two).Partitions; len(got) == 0 || got[0].Refused == "" {
			t.Errorf("a leader that is alone does not say that it refuses writes: %+v", got)
		}
	})
}
