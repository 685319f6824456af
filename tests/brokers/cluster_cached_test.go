package brokers_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TestCluster_KilledWithAPageCacheTopic: the processes of all brokers are killed, and nobody
// has to act: the topic leads again with everything. When the machines lose power instead,
// nobody leads it: what was only in the page cache is gone, and no replica can be trusted.
func TestCluster_KilledWithAPageCacheTopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 5, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		mode := "page-cache"
		if _, err := kadm.NewClient(c).CreateTopic(context.Background(), 1, 3, map[string]*string{"durability": &mode}, "cached"); err != nil {
			t.Fatal(err)
		}
		for round := range 3 {
			f.produce(c, "cached", 0, 20*round, 20*round+20)
			for i, b := range f.boxes {
				b.kill(uint64(10*round + i))
			}
			f.startAll()
			f.awaitISR(c, "cached", 0, 3)
			wantValues(t, f.readAll("cached", 0, 20*round+20), numbers(0, 20*round+20))
		}
		for _, b := range f.boxes {
			b.powerCut(uint64(b.id))
		}
		f.startAll()
		for began := time.Now(); time.Since(began) < 20*time.Second; <-time.After(100 * time.Millisecond) {
			m, err := metadata(c, "cached")
			if err != nil {
				t.Fatal(err)
			}
			if p := m.Topics["cached"].Partitions[0]; p.Leader > 0 {
				t.Fatalf("broker %d leads after a power cut of all, with the ISR %v", p.Leader, p.ISR)
			}
		}
	})
}
