package brokers_test

import (
	"testing"
	"time"
)

// TestCluster_TheLastInSyncLeaves: a broker is stopped in order while it alone is in sync,
// and the others have just come back. It takes them in and hands over to them; it does not
// wait until its time is up.
func TestCluster_TheLastInSyncLeaves(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 9, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 6, 3)
		for round := range 6 {
			f.produce(c, "orders", 0, 10*round, 10*round+10)
			for p := range int32(6) {
				f.awaitISR(c, "orders", p, 3)
			}
			last := f.boxes[round%3]
			for _, b := range f.boxes {
				if b != last {
					b.kill(uint64(round))
					<-time.After(100 * time.Millisecond) // it is proven dead
					f.startAll()
				}
			}
			began := time.Now()
			if err := last.stop(); err != nil {
				t.Errorf("round %d: %v", round, err)
			}
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("round %d: broker %d stopped after %v", round, last.id, took)
			}
			f.startAll()
		}
	})
}
