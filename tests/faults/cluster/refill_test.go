//go:build rig

package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestRefillLeavesRoomForWrites measures single writes before and while a wiped broker
// fetches a gigabyte. No write may wait as long as for a broker that is gone.
func TestRefillLeavesRoomForWrites(t *testing.T) {
	const size = 1 << 30
	began := time.Now()
	c := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Target: rig.DefaultTarget(t)})
	bulk, live := rig.Topic{Name: "bulk", Partitions: 4, Replicas: 3}, rig.Topic{Name: "live", Partitions: 1, Replicas: 3}
	if err := c.CreateTopics(bulk, live); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	cl := rig.NewClient(t, c.Addr(), kgo.DefaultProduceTopic(bulk.Name), kgo.ProducerBatchCompression(kgo.NoCompression()))
	value := make([]byte, 500<<10)
	for range size / len(value) {
		cl.Produce(ctx, kgo.SliceRecord(value), nil)
	}
	if err := cl.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	one := rig.NewClient(t, c.Addr(), kgo.DefaultProduceTopic(live.Name), kgo.ProducerLinger(0))
	measure := func(until func() bool) (all []time.Duration) {
		for !until() {
			at := time.Now()
			if err := one.ProduceSync(ctx, kgo.SliceRecord(value[:1000])).FirstErr(); err != nil {
				t.Fatal(err)
			}
			all = append(all, time.Since(at))
			time.Sleep(2 * time.Millisecond)
		}
		slices.Sort(all)
		return all
	}
	half := time.Now().Add(10 * time.Second)
	before := measure(func() bool { return time.Now().After(half) })
	m, err := c.Partitions(ctx, live.Name)
	if err != nil {
		t.Fatal(err)
	}
	n := c.Node(m[0].Follower())
	n.Kill()
	if err := n.Wipe(); err != nil {
		t.Fatal(err)
	}
	if err := n.Launch(); err != nil {
		t.Fatal(err)
	}
	started, back := time.Now(), make(chan error, 1)
	go func() { back <- c.WaitISR(2*time.Minute, bulk.Name, live.Name) }()
	during := measure(func() bool { return len(back) > 0 })
	if err := <-back; err != nil {
		t.Fatal(err)
	}
	took := time.Since(started)
	at := func(all []time.Duration, part float64) time.Duration {
		return all[int(part*float64(len(all)-1))].Round(100 * time.Microsecond)
	}
	if longest := at(during, 1); longest > 2*time.Second {
		t.Errorf("a write waited for %v", longest)
	}
	rig.Record(t, rig.Result{What: "single writes before and while a wiped broker fetches a gigabyte", Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("write latency before and while an emptied broker copies its replicas: p50 %v before and %v "+
			"during, p99 %v before and %v during, longest %v before and %v during; refilled in %v", at(before, .5), at(during,
			.5), at(before, .99), at(during, .99), at(before, 1), at(during, 1), took.Round(100*time.Millisecond))})
}
