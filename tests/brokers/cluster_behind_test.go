package brokers_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vnet"
)

// TestCluster_ANewReplicaOfALogThatStartsLater: retention and DeleteRecords remove what a
// replica without records would ask for first. It begins where the log starts, also
// inside of a batch, and comes into the ISR.
func TestCluster_ANewReplicaOfALogThatStartsLater(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 4, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 3, 3)
		for p, at := range []int64{10, 25, 30} {
			for range 3 {
				batch := make([]*kgo.Record, 10)
				for i := range batch {
					batch[i] = &kgo.Record{Topic: "orders", Partition: int32(p), Value: fmt.Append(nil, i)}
				}
				if err := c.ProduceSync(context.Background(), batch...).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			deleted, err := kadm.NewClient(c).DeleteRecords(context.Background(), kadm.Offsets{"orders": {int32(p): {Topic: "orders", Partition: int32(p), At: at}}})
			if err != nil || deleted.Error() != nil {
				t.Fatal(err, deleted.Error())
			}
		}
		wiped := f.boxes[0]
		wiped.kill(1)
		wiped.ground = f.world.Host(wiped.host, 50) // a new disk
		f.startAll()
		for p := range int32(3) {
			f.awaitISR(c, "orders", p, 3)
		}
	})
}

// TestCluster_DeletedRecordsStayDeleted: when DeleteRecords is answered, every replica that
// may lead next starts there, also where nobody writes.
func TestCluster_DeletedRecordsStayDeleted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 4, 3)
		f.doors = true
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		admin := kadm.NewClient(c)
		for i := range 6 {
			topic := fmt.Sprint("t", i)
			f.createTopic(c, topic, 1, 3)
			f.produce(c, topic, 0, 0, 50)
			<-time.After(time.Duration(i*i*137) * time.Millisecond)
			if leader := f.leader(c, topic, 0); i > 2 {
				f.world.Network.SetLink(leader.host, f.boxes[int(leader.id)%3].host, vnet.Link{Latency: 20 * time.Millisecond})
			}
			began := time.Now()
			deleted, err := admin.DeleteRecords(context.Background(), kadm.Offsets{topic: {0: {Topic: topic, At: 40}}})
			if err != nil || deleted.Error() != nil || time.Since(began) > 100*time.Millisecond {
				t.Fatalf("%v, %v, after %v", err, deleted.Error(), time.Since(began))
			}
			for _, b := range f.boxes {
				if start := f.status(b, topic).LogStart; start < 40 {
					t.Errorf("broker %d starts at %d", b.id, start)
				}
			}
		}
	})
}
