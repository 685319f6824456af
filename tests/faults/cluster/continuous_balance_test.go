//go:build rig

package cluster_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/reassignment"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// measuredWrites is the number of writes from which a latency or the brokers' shares are measured.
const measuredWrites = 5000

// Two brokers join a cluster of three that is under load and has continuous balancing switched on. Nobody runs a
// balance. The target of a reassignment is killed meanwhile.
func TestNewBrokersGetTheirShare(t *testing.T) {
	began, seed := time.Now(), rig.Seed(t)
	g := newLoadedCluster(t, seed)
	// During these writes, the burst that filled the idle topic leaves the traffic figures.
	g.must(g.load.WaitAcks(measuredWrites, growthWait))
	g.configure("balance.continuous.enable=true")
	before := g.p99OfNextWrites()

	g.c.Nodes = g.all
	g.must(g.c.Start())
	copies := func(s reassignment.Status) bool { return slices.ContainsFunc(s.Running, isCopying) }
	g.await("a move", copies)
	during := g.p99OfNextWrites()
	s := g.await("a move to interrupt", copies)
	victim := g.c.Node(target(s.Running[slices.IndexFunc(s.Running, isCopying)]))
	t.Logf("killing broker %d with %d reassignments running and %d planned", victim.ID, s.RunningCount, s.PlannedCount)
	victim.Kill()
	g.must(victim.Start())
	g.must(g.c.WaitStands(growthWait))
	g.throttle(fastMoves)
	s = g.await("an even load", isLoadEven)
	withKill, _ := g.load.Percentile(99)
	for _, d := range slices.Backward(s.Continuous.Decisions) {
		t.Logf("decision: %+v", d.Decision)
	}

	first := g.bytesIn()
	after := g.p99OfNextWrites()
	shares := sharesOf(first, g.bytesIn())
	if slices.Min(shares) < 12 || slices.Max(shares) > 28 {
		t.Errorf("the brokers take %v %% of the writes, want 12 to 28 %% each", shares)
	}
	g.must(errors.Join(g.load.Pause(growthWait), rig.Audit(g.c.Addr(), g.ledger, g.topics, growthWait)))
	if c := g.load.Complaints(); len(c) > 0 {
		t.Errorf("%d writes failed, such as: %s", len(c), c[0])
	}
	report := g.ledger.Report()
	if !report.OK() {
		t.Error(report)
	}
	round := func(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }
	figures := fmt.Sprintf("the brokers take %v %% of the writes; p99 of writes: %v before, %v during the reassignments, %v from the "+
		"kill to their end, %v after", shares, round(before), round(during), round(withKill), round(after))
	t.Logf("%s; %s", figures, report)
	rig.Record(t, rig.Result{What: "two new brokers get their share by continuous balancing, with a kill",
		Seconds: time.Since(began).Seconds(), Figures: figures})
}

// newLoadedCluster starts three of five brokers, with a large idle topic and a busy one.
func newLoadedCluster(t *testing.T, seed uint64) *growth {
	c := cluster.New(t, cluster.Options{Dir: rig.TempDir(t), Brokers: 5, Set: []string{"move.disk.max.percent=98",
		"offsets.topic.num.partitions=1", "balance.continuous.window.ms=48000", fmt.Sprint("move.bytes.per.second=", slowMoves)}})
	g := &growth{t: t, c: c, all: c.Nodes, rng: rand.New(rand.NewPCG(seed, 1)), ledger: rig.NewLedger(),
		topics: []rig.Topic{{Name: "idle", Partitions: 10, Replicas: 3}, {Name: "busy", Partitions: 30, Replicas: 3}}}
	for _, n := range g.all {
		n.Place.Members = n.Place.Members[:3]
	}
	c.Nodes = g.all[:3]
	g.must(c.Start())
	g.must(c.CreateTopics(g.topics...))
	fill := rig.StartLoad(t, c.Addr(), g.ledger, seed,
		[]rig.WriterSpec{{Name: "fill", Topics: g.topics[:1], SizeMin: 8 << 10, Window: 256, Compress: kgo.NoCompression()}})
	g.must(fill.WaitAcks(2000, growthWait))
	g.must(fill.Pause(growthWait))
	fill.Stop()
	g.load = rig.StartLoad(t, c.Addr(), g.ledger, seed+1,
		[]rig.WriterSpec{{Name: "steady", Topics: g.topics[1:], SizeMin: 500, Window: 256, Rate: 500, Compress: kgo.NoCompression()}})
	t.Cleanup(g.load.Stop)
	return g
}

// p99OfNextWrites waits for measuredWrites acknowledgements, and returns the 99th percentile of their latency.
func (g *growth) p99OfNextWrites() time.Duration {
	g.load.Percentile(99) // This call discards the earlier writes.
	g.must(g.load.WaitAcks(measuredWrites, growthWait))
	p99, _ := g.load.Percentile(99)
	return p99
}

// isLoadEven reports whether nothing is being reassigned, and each of five brokers writes and leads at least 70 % of
// the mean.
func isLoadEven(s reassignment.Status) bool {
	var in int64
	for _, b := range s.Brokers {
		in += b.Now.LeaderIn
	}
	isShort := func(b reassignment.BrokerStatus) bool {
		return b.Now.LeaderIn < in/5*7/10 || b.Now.WriteRate < 3*in/5*7/10
	}
	return len(s.Brokers) == 5 && in > 0 && s.RunningCount+s.PlannedCount == 0 && !slices.ContainsFunc(s.Brokers, isShort)
}

// bytesIn returns each broker's count of produced bytes from its metrics, which the planner does not use.
func (g *growth) bytesIn() (counts []int64) {
	for _, n := range g.all {
		count, err := rig.Metric(n.Place.Admin, "kafka_server_brokertopicmetrics_bytesin_total")
		g.must(err)
		counts = append(counts, count)
	}
	return counts
}

// sharesOf returns each counter's share of the total increase, in percent.
func sharesOf(before, after []int64) (shares []int64) {
	var total int64
	for i := range after {
		total += after[i] - before[i]
	}
	for i := range after {
		shares = append(shares, 100*(after[i]-before[i])/max(total, 1))
	}
	return shares
}
