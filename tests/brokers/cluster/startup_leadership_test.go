package cluster_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// A killed broker has the only replica of a partition, and the log is slow to open at the restart. The partition
// must have no leader until the log is open.
func TestCluster_LeadsNothingBeforeItHasLooked(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 5})
		c := f.Client()
		b := f.Brokers[2]
		f.CreateOn(c, "own", 1, "1", 3)
		f.Produce(c, "own", 0, 0, 5)
		b.Kill(1)
		<-time.After(30 * time.Second)
		looking := make(chan struct{}, 1)
		b.Env.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
			if op != vfs.OpWrite || !strings.Contains(name, "/own-0/") || len(looking) > 0 {
				return 0
			}
			looking <- struct{}{}
			return 20 * time.Second
		})
		started := make(chan error, 1)
		go func() { started <- b.Start(t.Context()) }()
		for range 15 {
			<-time.After(time.Second)
			m, err := brokertest.Metadata(c, "own")
			if leader := m.Topics["own"].Partitions[0].Leader; err != nil || leader != -1 {
				t.Errorf("broker %d leads a log that is not open: %v", leader, err)
			}
		}
		if err := <-started; err != nil || len(looking) == 0 {
			t.Fatalf("the start, held up %d times: %v", len(looking), err)
		}
		f.Produce(c, "own", 0, 5, 6)
		f.ReadAll("own", 0, 6)
	})
}
