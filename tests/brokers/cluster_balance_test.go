package brokers_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestBalance_ACoordinatorWaitsForItsGroups: a broker that was restarted gets its leaderships
// back after a while. Those of consumer groups stay while one of them is rebalancing.
func TestBalance_ACoordinatorWaitsForItsGroups(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 760, 3, "leader.imbalance.check.interval.seconds", "2", "offsets.topic.num.partitions", "1",
			"group.initial.rebalance.delay.ms", "20000")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 3, 3)
		f.commitOffset(c, "other", "orders", 0)
		f.awaitISR(c, "__consumer_offsets", 0, 3)
		preferred := f.coordinator(c, "g")
		if err := preferred.stop(); err != nil {
			t.Fatal(err)
		}
		meanwhile := f.coordinator(c, "g")
		joined := make(chan *kmsg.JoinGroupResponse, 1)
		go func() {
			l := f.stranger(meanwhile)
			defer l.close()
			q := kmsg.NewPtrJoinGroupRequest()
			q.Version, q.Group, q.ProtocolType = 3, "g", "consumer"
			q.SessionTimeoutMillis, q.RebalanceTimeoutMillis = 30_000, 60_000
			q.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0}}}
			joined <- ask[*kmsg.JoinGroupResponse](l, q)
		}()
		<-time.After(100 * time.Millisecond)
		if err := preferred.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		<-time.After(12 * time.Second)
		leads := 0
		for partition := range int32(3) {
			if f.leader(c, "orders", partition) == preferred {
				leads++
			}
		}
		if leads != 1 {
			t.Errorf("broker %d leads %d of 3 partitions again, want 1", preferred.id, leads)
		}
		if now := f.leader(c, "__consumer_offsets", 0); now != meanwhile {
			t.Errorf("broker %d coordinates the group, which broker %d was just gathering", now.id, meanwhile.id)
		}
		if r := <-joined; r.ErrorCode != 0 || r.Generation != 1 {
			t.Errorf("the member has joined with %+v", r)
		}
		l := f.stranger(meanwhile)
		defer l.close()
		<-time.After(35 * time.Second) // the member is gone, and its session ends
		if now := f.leader(c, "__consumer_offsets", 0); now != preferred {
			t.Errorf("broker %d coordinates still", now.id)
		}
	})
}
