package brokers_test

import (
	"testing"
	"time"
)

// TestCluster_FollowerKilledAgain: a follower that has only just come back is killed
// again. Its second death is proven as soon as its first: writes do not wait for the
// end of its session.
func TestCluster_FollowerKilledAgain(t *testing.T) {
	for i := range 2 {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, uint64(40+i), 3)
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			f.createTopic(c, "orders", 1, 3)
			leader := f.leader(c, "orders", 0)
			var followers []*box
			for _, b := range f.boxes {
				if b != leader {
					followers = append(followers, b)
				}
			}
			b, n := followers[i], 0
			for round, lived := range []time.Duration{2 * time.Second, 0, 100 * time.Millisecond, 300 * time.Millisecond, 700 * time.Millisecond, 1500 * time.Millisecond} {
				<-time.After(lived)
				f.produce(c, "orders", 0, n, n+5)
				b.kill(uint64(round))
				gap := f.produce(c, "orders", 0, n+5, n+10)
				n += 10
				if gap > 500*time.Millisecond {
					t.Errorf("broker %d was killed %v after it was in sync: the longest wait is %v", b.id, lived, gap)
				}
				f.startAll()
				f.awaitISR(c, "orders", 0, 3)
			}
		})
	}
}
