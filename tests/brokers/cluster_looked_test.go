package brokers_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
)

// A killed broker has the only replica of a partition, and the log is slow to open at the restart. The partition
// must have no leader until the log is open.
func TestCluster_LeadsNothingBeforeItHasLooked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 5, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		b := f.boxes[2]
		f.createOn(c, "own", 1, "1", 3)
		f.produce(c, "own", 0, 0, 5)
		b.kill(1)
		<-time.After(30 * time.Second)
		looking := make(chan struct{}, 1)
		b.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
			if op != vfs.OpWrite || !strings.Contains(name, "/own-0/") || len(looking) > 0 {
				return 0
			}
			looking <- struct{}{}
			return 20 * time.Second
		})
		started := make(chan error, 1)
		go func() { started <- b.start(t.Context()) }()
		for range 15 {
			<-time.After(time.Second)
			m, err := metadata(c, "own")
			if leader := m.Topics["own"].Partitions[0].Leader; err != nil || leader != -1 {
				t.Errorf("broker %d leads a log that is not open: %v", leader, err)
			}
		}
		if err := <-started; err != nil || len(looking) == 0 {
			t.Fatalf("the start, held up %d times: %v", len(looking), err)
		}
		f.produce(c, "own", 0, 5, 6)
		f.readAll("own", 0, 6)
	})
}
