package brokers_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestCluster_ALateCommandUndoesNothing: a client asks a broker that is cut off to delete a
// topic, gives up, and has another broker do it. The topic is made again and written to. The
// first broker does not delete the new one when it is back.
func TestCluster_ALateCommandUndoesNothing(t *testing.T) {
	for name, known := range map[string]time.Duration{
		"it waits for a leader of the quorum": 3 * time.Second,
		"it is on its way to one":             0,
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f := newFlock(t, 77, 3)
				f.startAll()
				defer f.stopAll()
				c := f.client()
				defer c.Close()
				f.createTopic(c, "orders", 1, 3)
				m, err := kadm.NewClient(c).BrokerMetadata(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				away, other := f.boxes[m.Controller%3], f.boxes[(m.Controller+1)%3]
				f.world.Network.Partition([]string{away.host}, f.others(away), true)
				<-time.After(known)
				if deleteOn(f, away, "orders") {
					t.Error("a broker that is cut off has deleted a topic")
				}
				if !deleteOn(f, other, "orders") {
					t.Fatal("the others delete nothing")
				}
				<-time.After(10 * time.Second) // the cluster counts on that broker no more
				near := f.client(kgo.SeedBrokers(other.address()))
				defer near.Close()
				f.createTopic(near, "orders", 1, 2)
				f.produce(near, "orders", 0, 0, 20)
				f.world.Network.Partition([]string{away.host}, f.others(away), false)
				<-time.After(5 * time.Second)
				if m, err := metadata(near, "orders"); err != nil || m.Topics["orders"].Err != nil {
					t.Errorf("the topic with 20 acknowledged records: %v, %v", err, m.Topics["orders"].Err)
				}
			})
		})
	}
}

// deleteOn has a client of its own ask one broker, and tells whether it said in time that the
// topic is gone.
func deleteOn(f *flock, b *box, topic string) bool {
	f.t.Helper()
	c := f.client(kgo.SeedBrokers(b.address()))
	defer c.Close()
	q := kmsg.NewPtrDeleteTopicsRequest()
	x := kmsg.NewDeleteTopicsRequestTopic()
	x.Topic = &topic
	q.Topics, q.TopicNames, q.TimeoutMillis = []kmsg.DeleteTopicsRequestTopic{x}, []string{topic}, 15000
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Second)
	defer cancel()
	answer, err := c.SeedBrokers()[0].Request(ctx, q)
	if err != nil {
		return false
	}
	code := answer.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode
	return code == 0 || code == kerr.UnknownTopicOrPartition.Code
}
