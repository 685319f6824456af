//go:build rig

package scale_test

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// The test logs the CPU time needed to decide and apply each kind of controller command.
func TestMetadata_ControllerAlone(t *testing.T) {
	c := newPaperCluster(t, newBareController(t), 1000)
	c.outliveRack()
	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	t.Logf("%d partitions take %d MiB of heap", paperPartitions(), memory.HeapAlloc>>20)
	runtime.KeepAlive(c)
}

// A quorum of three voters handles the loss and return of a rack, and the leader must not be deposed by its own
// workload. Then a voter misses the manifests of all partitions and receives them in a snapshot. The logged times
// are wall-clock times and include the commit.
func TestMetadata_ThreeVoters(t *testing.T) {
	w := newPaperQuorum(t, 3)
	term := w.leader.Describe().Term
	stall := w.longestStall(func() {
		c := newPaperCluster(t, w, 1000)
		c.outliveRack()
		away := int(w.leader.Leader()+1-1000) % 3
		w.close(away)
		c.archive()
		c.report("archive")
		c.awaitSnapshot(w)
		w.open(away)
		began := time.Now()
		w.await("the voter to catch up", func() bool { return w.members[away].Load().Image().Offset() == w.image().Offset() })
		t.Logf("a voter has caught up in %v", time.Since(began).Round(time.Millisecond))
	})
	t.Logf("the leader's loop was busy for at most %v at once", stall.Round(time.Millisecond))
	if now := w.leader.Describe().Term; now != term {
		t.Errorf("the term has gone from %d to %d", term, now)
	}
}

func (c *paperCluster) outliveRack() {
	c.report("form")
	c.loseRack()
	c.report("lose a rack")
	if unsettled, leaderless := c.count(); unsettled != paperPartitions() || leaderless > 0 {
		c.t.Fatalf("without a rack %d partitions are not settled, and %d have no leader", unsettled, leaderless)
	}
	c.startRack()
	for _, command := range c.rejoins() {
		c.must("isr", command)
	}
	c.report("get it back")
	c.evenOut()
	c.report("even out")
	if unsettled, _ := c.count(); unsettled > 0 {
		c.t.Fatalf("%d partitions are not settled", unsettled)
	}
}

// awaitSnapshot appends small metadata entries until the leader has started and finished a new snapshot.
func (c *paperCluster) awaitSnapshot(w *paperQuorum) {
	from := w.image().Offset() + 2000 // The log keeps the entries shortly before a snapshot, so go well past them.
	command := controller.AllocateProducerIDs{Broker: 1, Epoch: c.epoch(1)}
	var all sync.WaitGroup
	for range 16 {
		all.Go(func() {
			for ; w.leader.Describe().Snapshot < from; time.Sleep(5 * time.Millisecond) {
				if _, _, err := w.submit(command); err != nil {
					c.t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}

// The benchmark applies 1,000 ISR changes while every partition is unsettled, and offers 1,000 manifests while
// every partition already has one.
func BenchmarkMetadata_Apply(b *testing.B) {
	for _, width := range []int{10, 1000, 100_000} {
		b.Run(fmt.Sprint("topics of ", width), func(b *testing.B) {
			bare := newBareController(b)
			c := newPaperCluster(b, bare, width)
			var manifests []meta.Record
			for _, command := range c.offers() {
				for n := range command.Manifests {
					manifests = append(manifests, &command.Manifests[n])
				}
			}
			var err error
			if bare.now, _, err = bare.now.Apply(bare.now.Offset()+1, manifests); err != nil {
				b.Fatal(err)
			}
			for _, command := range c.offers()[:9] {
				c.must("manifests", command)
			}
			c.loseRack()
			c.startRack()
			commands := c.rejoins()
			largest := slices.MaxFunc(commands, func(x, y controller.AlterISR) int { return len(x.Changes) - len(y.Changes) })
			records, _, err := controller.Decide(bare.now, bare.inputs, largest)
			if err != nil || len(records) != len(largest.Changes) {
				b.Fatalf("%d records: %v", len(records), err)
			}
			b.ReportAllocs()
			for b.Loop() {
				took := goroutineTime(func() { _, _, err = bare.now.Apply(bare.now.Offset()+1, records) })
				if err != nil {
					b.Fatal(err)
				}
				c.times["apply"] = append(c.times["apply"], took)
			}
			b.ReportMetric(c.median("apply"), "cpu-ms/op")
			b.ReportMetric(float64(len(records)), "changes")
			b.ReportMetric(c.median("manifests"), "cpu-ms/manifests")
		})
	}
}

// The benchmark decides and applies the commands for brokers that start, stop and die.
func BenchmarkMetadata_Commands(b *testing.B) {
	bare := newBareController(b)
	c := newPaperCluster(b, bare, 1000)
	stop := controller.Heartbeat{Broker: 1, Epoch: c.epoch(1), WantShutdown: true}
	fence := controller.FenceBroker{Broker: 1, Epoch: c.epoch(1)}
	minISR := controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: meta.ClusterResource(),
		Changes: []controller.ConfigChange{{Key: meta.MinISRKey, Op: controller.ConfigSet, Value: new("3")}}}}}
	formed := bare.now
	for _, x := range []struct {
		name           string
		after, command controller.Command
	}{
		{"register an empty broker", nil, c.registration(kafka.BrokerID(paperBrokers))},
		{"register a fenced broker", fence, c.registration(1)},
		{"register an unfenced broker", nil, c.registration(1)},
		{"fence", nil, fence},
		{"first heartbeat of a stop", nil, stop},
		{"later heartbeat of a stop", stop, stop},
		{"default min ISR", nil, minISR},
	} {
		b.Run(x.name, func(b *testing.B) {
			bare.now = formed
			if x.after != nil {
				c.must("before", x.after)
			}
			before := bare.now
			b.ReportAllocs()
			for b.Loop() {
				bare.now = before
				c.must(x.name, x.command)
			}
			b.ReportMetric(c.median(x.name), "cpu-ms/op")
		})
	}
}

// The benchmark reports the longest stall of the quorum's event loop while it takes a snapshot that includes
// manifests.
func BenchmarkMetadata_Snapshot(b *testing.B) {
	w := newPaperQuorum(b, 1)
	c := newPaperCluster(b, w, 1000)
	c.archive()
	var longest time.Duration
	for b.Loop() {
		longest = max(longest, w.longestStall(func() { c.awaitSnapshot(w) }))
	}
	b.ReportMetric(longest.Seconds()*1000, "ms/stall")
}
