package brokers_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestCluster_ClientsOutwaitAStart: records are produced while the only broker that
// can be reached is starting. Clients with their defaults try again until each is
// acknowledged; what they take for a wrong configuration, they give up.
func TestCluster_ClientsOutwaitAStart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const partitions = 6
		f := newFlock(t, 31, 3)
		f.startAll()
		defer f.stopAll()
		idempotent, plain := f.client(), f.client(kgo.DisableIdempotentWrite())
		defer idempotent.Close()
		defer plain.Close()
		f.createTopic(idempotent, "orders", partitions, 3)
		written := make(chan error, 2*10*partitions)
		produce := func(p int32) {
			for _, c := range []*kgo.Client{idempotent, plain} {
				c.Produce(context.Background(), &kgo.Record{Topic: "orders", Partition: p, Value: []byte("v")}, func(_ *kgo.Record, err error) { written <- err })
			}
		}
		for p := range int32(partitions) { // they know the leaders
			produce(p)
			for range 2 {
				if err := <-written; err != nil {
					t.Fatal(err)
				}
			}
		}
		first := f.leader(idempotent, "orders", 0)
		for i, b := range f.boxes {
			b.kill(uint64(i))
		}
		started := make(chan error, len(f.boxes))
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		go func() { started <- first.start(ctx) }()
		<-time.After(time.Second) // it waits for a majority
		for n := range int32(10 * partitions) {
			produce(n % partitions)
			select {
			case err := <-written:
				t.Fatalf("a record is answered by one broker of three, which is starting: %v", err)
			case err := <-started:
				t.Fatalf("one broker of three has started: %v", err)
			case <-time.After(70 * time.Millisecond):
			}
		}
		for _, b := range f.boxes {
			if b != first {
				go func() { started <- b.start(ctx) }()
			}
		}
		for range 2 * 10 * partitions {
			if err := <-written; err != nil {
				t.Errorf("a record that waited: %v", err)
			}
		}
		for range f.boxes {
			if err := <-started; err != nil {
				t.Errorf("start: %v", err)
			}
		}
	})
}
