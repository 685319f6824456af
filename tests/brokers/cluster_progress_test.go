package brokers_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vnet"
)

// TestCluster_AWipedBrokerShowsItsProgress: while it fetches everything again, the
// replicas' own words, which "topic describe" reads, say how much is left, and it falls.
func TestCluster_AWipedBrokerShowsItsProgress(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 24, 3)
		f.doors = true
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		value := make([]byte, 100_000)
		for range 60 {
			if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: value}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		leader := f.leader(c, "orders", 0)
		wiped := f.boxes[int(leader.id)%len(f.boxes)]
		wiped.kill(1)
		wiped.ground = f.world.Host(wiped.host, 50) // a new disk
		f.world.Network.SetLink(leader.host, wiped.host, vnet.Link{Bandwidth: 1_000_000})
		f.startAll()
		var left []int64
		for range 300 {
			from, to := f.status(leader, "orders"), f.status(wiped, "orders")
			if slices.Contains(from.ISR, wiped.id) && from.LogEnd == to.Durable {
				break
			}
			if n := from.Bytes - to.Bytes; !slices.Contains(from.ISR, wiped.id) && (len(left) == 0 || n != left[len(left)-1]) {
				left = append(left, n)
			}
			<-time.After(100 * time.Millisecond)
		}
		t.Logf("bytes left: %v", left)
		if len(left) < 4 || !slices.IsSortedFunc(left, func(a, b int64) int { return cmp.Compare(b, a) }) {
			t.Errorf("bytes left were %v, want them to fall step by step", left)
		}
		f.awaitISR(c, "orders", 0, 3)
	})
}
