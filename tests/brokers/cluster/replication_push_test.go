package cluster_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
)

// pushedTo returns how many bytes leaders have pushed to broker b.
func pushedTo(f *brokertest.Cluster, b *brokertest.Broker) float64 {
	f.T.Helper()
	return brokertest.ValueOf(b.MetricFamilies()["holdfast_replica_pushed_bytes_total"].GetMetric()[0])
}

// Whatever ends a leader's push stream to a follower, writes must continue at once and pushing must resume.
func TestCluster_PushesFallBackToFetches(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 41, AdminListeners: true})
		f.World.Network.SetUsualLink(vnet.Link{Latency: 200 * time.Microsecond})
		f.StartAll()
		c := f.Client(kgo.ProducerLinger(0))
		f.CreateTopic(c, "orders", 1, 3)
		f.Produce(c, "orders", 0, 0, 1)
		leader := f.Leader(c, "orders", 0)
		follower := f.Brokers[int(leader.ID)%len(f.Brokers)]
		written := 1
		wantPushes := func(after string) {
			t.Helper()
			before := pushedTo(f, follower)
			for began := time.Now(); pushedTo(f, follower) == before; written += 20 {
				if slowest := f.Produce(c, "orders", 0, written, written+20); slowest > 100*time.Millisecond {
					t.Errorf("after %s, a write took %s", after, slowest)
				}
				if time.Since(began) > 3*time.Second {
					t.Fatalf("after %s, nothing is pushed", after)
				}
				<-time.After(200 * time.Millisecond)
			}
			if s := f.PartitionStatus(follower, "orders"); int(s.HighWatermark) != written {
				t.Errorf("after %s, the follower knows that %d of %d records are committed", after, s.HighWatermark, written)
			}
		}
		wantPushes("the start")
		f.World.Network.Reset(leader.Host, follower.Host)
		wantPushes("the connections were reset")
		<-time.After(time.Minute)
		wantPushes("a minute without writes")
		leader.PowerCut(1)
		brokertest.WantValues(t, f.ReadAll("orders", 0, written), brokertest.Numbers(0, written))
	})
}

// A follower with push replication disabled must replicate by fetching.
func TestCluster_ABrokerThatTakesNoPushesFetches(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 42, AdminListeners: true})
		// with latency, both opening a stream and writing take time
		f.World.Network.SetUsualLink(vnet.Link{Latency: 200 * time.Microsecond})
		plain := f.Brokers[2]
		plain.Settings = []config.Setting{brokertest.Setting("replica.push.enable", "false")}
		f.StartAll()
		c := f.Client(kgo.ProducerLinger(0))
		f.CreateTopic(c, "orders", 3, 3)
		for partition := range int32(3) {
			f.Produce(c, "orders", partition, 0, 50)
		}
		for _, b := range f.Brokers {
			if got := pushedTo(f, b); (got == 0) != (b == plain) {
				t.Errorf("%v bytes were pushed to broker %d", got, b.ID)
			}
		}
	})
}
