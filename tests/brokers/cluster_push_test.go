package brokers_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/platform/vnet"
)

// pushedTo returns how many bytes leaders have pushed to broker b.
func (f *flock) pushedTo(b *box) float64 {
	f.t.Helper()
	return valueOf((&rig{t: f.t, world: f.world}).familiesAt(b.door())["holdfast_replica_pushed_bytes_total"].GetMetric()[0])
}

// Whatever ends a leader's push stream to a follower, writes must continue at once and pushing must resume.
func TestCluster_PushesFallBackToFetches(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 41, 3)
		f.doors = true
		f.world.Network.SetUsualLink(vnet.Link{Latency: 200 * time.Microsecond})
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.ProducerLinger(0))
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 1)
		leader := f.leader(c, "orders", 0)
		follower := f.boxes[int(leader.id)%len(f.boxes)]
		written := 1
		wantPushes := func(after string) {
			t.Helper()
			before := f.pushedTo(follower)
			for began := time.Now(); f.pushedTo(follower) == before; written += 20 {
				if slowest := f.produce(c, "orders", 0, written, written+20); slowest > 100*time.Millisecond {
					t.Errorf("after %s, a write took %s", after, slowest)
				}
				if time.Since(began) > 3*time.Second {
					t.Fatalf("after %s, nothing is pushed", after)
				}
				<-time.After(200 * time.Millisecond)
			}
			if s := f.status(follower, "orders"); int(s.HighWatermark) != written {
				t.Errorf("after %s, the follower knows that %d of %d records are committed", after, s.HighWatermark, written)
			}
		}
		wantPushes("the start")
		f.world.Network.Reset(leader.host, follower.host)
		wantPushes("the connections were reset")
		<-time.After(time.Minute)
		wantPushes("a minute without writes")
		leader.powerCut(1)
		wantValues(t, f.readAll("orders", 0, written), numbers(0, written))
	})
}

// A follower with push replication disabled must replicate by fetching. A broker of an older version, whose fetches
// do not ask for pushes, behaves the same.
func TestCluster_ABrokerThatTakesNoPushesFetches(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 42, 3)
		f.doors = true
		// with latency, both opening a stream and writing take time
		f.world.Network.SetUsualLink(vnet.Link{Latency: 200 * time.Microsecond})
		plain := f.boxes[2]
		plain.extra = []config.Setting{setting("replica.push.enable", "false")}
		f.startAll()
		defer f.stopAll()
		c := f.client(kgo.ProducerLinger(0))
		defer c.Close()
		f.createTopic(c, "orders", 3, 3)
		for partition := range int32(3) {
			f.produce(c, "orders", partition, 0, 50)
		}
		for _, b := range f.boxes {
			if got := f.pushedTo(b); (got == 0) != (b == plain) {
				t.Errorf("%v bytes were pushed to broker %d", got, b.id)
			}
		}
	})
}
