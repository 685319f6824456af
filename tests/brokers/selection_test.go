package brokers_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// reportAs requests an admin route of a cluster member, and decodes the JSON reply into a T.
func reportAs[T any](t *testing.T, c *kgo.Client, member kafka.BrokerID, route string) (report T) {
	t.Helper()
	body, err := reportOf(t, c.Broker(int(member)), member, route)
	if err == nil {
		err = json.Unmarshal(body, &report)
	}
	if err != nil {
		t.Fatalf("%s of broker %d: %v", route, member, err)
	}
	return report
}

// A report on one topic must have only the selected partitions and that topic's acks=0 or acks=1 producers, and
// must say why writes are refused.
func TestReport_OnOneTopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2201, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.ClientID("hasty"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		defer c.Close()
		f.createTopic(c, "orders", 4, 3)
		f.createTopic(c, "other", 1, 3)
		f.produce(c, "orders", 1, 0, 3)
		f.produce(c, "other", 0, 0, 1)
		leader := f.leader(c, "orders", 1)
		two := admin.PartitionsRoute + admin.Selection{Topic: "orders", From: 1, Count: 2}.Query()
		got := reportAs[admin.PartitionStatuses](t, c, leader.id, two).Partitions
		if len(got) != 2 || got[0].Index != 1 || got[1].Index != 2 || got[0].HighWatermark != 3 || got[0].Refused != "" {
			t.Fatalf("partitions 1 and 2 are %+v", got)
		}
		for _, s := range []admin.Selection{{Topic: "orders", From: 4}, {Topic: "none"}} {
			if got := reportAs[admin.PartitionStatuses](t, c, leader.id, admin.PartitionsRoute+s.Query()).Partitions; len(got) > 0 {
				t.Errorf("%+v selects %+v", s, got)
			}
		}
		weak := reportAs[admin.WeakAckStatus](t, c, leader.id, admin.WeakAcksRoute+"?topic=orders")
		want := admin.WeakClient{Topic: "orders", ClientID: "hasty", Acks: 1, Batches: 3}
		if len(weak.Topics) != 1 || weak.Topics["orders"].One != 3 || len(weak.Clients) != 1 || weak.Clients[0] != want {
			t.Errorf("weak acks are %+v", weak)
		}
		s := statusOf(t, c.Broker(int(leader.id)), leader.id)
		if s.Disk == nil || s.Disk.Path != dataDir || s.Disk.FlushRounds == 0 || s.Network.BytesIn == 0 || s.Started == 0 {
			t.Errorf("the status is %+v, with the disk %+v", s, s.Disk)
		}
		for _, b := range f.boxes {
			if b != leader {
				b.kill(1)
			}
		}
		<-time.After(time.Minute)
		if got := reportAs[admin.PartitionStatuses](t, c, leader.id, two).Partitions; len(got) == 0 || got[0].Refused == "" {
			t.Errorf("a leader that is alone does not say that it refuses writes: %+v", got)
		}
	})
}
