//go:build rig

package cluster_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

// Under load, one command grows three brokers to six, and another shrinks them to three again. During each command,
// the controller, a reassignment's source broker and its target broker are killed.
func TestGrowAndShrink(t *testing.T) {
	began, seed := time.Now(), rig.Seed(t)
	sum := rig.Outcome{Report: history.Report{Counts: map[history.Kind]int64{}}}
	for round := range rig.Rounds(t, 1, 5) {
		g := newGrowth(t)
		g.startLoad(seed + uint64(round))
		g.grow()
		g.shrink()
		sum.Report, sum.Rounds = rig.Sum(sum.Report, g.judge()), round+1
		g.c.End()
	}
	sum.Seconds = time.Since(began).Seconds()
	rig.Record(t, sum.Result("three brokers grow to six and shrink to three, with kills of the controller, a source and a target", seed))
}

// This is one round of TestGrowAndShrink on the production-shaped cluster, with writes to its tiered topic too.
func TestGrowAndShrinkInProduction(t *testing.T) {
	// With the default of slow.broker.ms, a busy test machine would get brokers demoted for minutes.
	o := production.Options{Spares: 3, RoundTrip: production.BetweenZones, DiskMiB: 1024,
		Set: append([]string{"slow.broker.ms=5000"}, growthSettings...)}
	production.Run(t, o, func(c *production.Cluster) {
		began, seed := time.Now(), rig.Seed(t)
		g := &growth{t: t, c: c.Cluster, all: slices.Concat(c.Nodes, c.Spares), admin: &c.Admin}
		g.stopWatch = watchMetadata(t, g.all)
		g.startLoad(seed, production.Tiered)
		g.grow()
		g.shrink()
		outcome := rig.Outcome{Report: g.judge(), Rounds: g.kills, Seconds: time.Since(began).Seconds()}
		rig.Record(t, outcome.Result("a production-shaped cluster grows to six brokers and shrinks to three, with kills", seed))
	})
}

// growth is the state of one cluster that grows and shrinks.
type growth struct {
	t      *testing.T
	c      *cluster.Cluster
	all    []*cluster.Node
	rng    *rand.Rand
	topics []rig.Topic
	ledger *rig.Ledger
	load   *rig.Load
	admin  *production.User // It is nil on loopback, where commands need no login.
	kills  int
	// stopWatch stops watching the metadata logs and returns their history.
	stopWatch func() *cluster.MetadataHistory
}

const growthWait = 3 * time.Minute

// These are the reassignment throttles, in bytes per second. A broker holds 22 MB, which three others copy in half
// a minute at the slow rate. A leaving broker must not be empty when it is killed, or the cluster would remove it
// and refuse its restart.
const slowMoves, fastMoves = 250_000, 8_000_000

var growthSettings = []string{"move.disk.max.percent=98", "offsets.topic.num.partitions=6"}

// newGrowth starts three of six brokers on loopback.
func newGrowth(t *testing.T) *growth {
	c := cluster.New(t, cluster.Options{Dir: rig.TempDir(t), Brokers: 6, Set: growthSettings})
	g := &growth{t: t, c: c, all: c.Nodes}
	for _, n := range g.all {
		n.Place.Members = n.Place.Members[:3]
	}
	c.Nodes, g.stopWatch = g.all[:3], watchMetadata(t, g.all)
	g.must(c.Start())
	return g
}

// startLoad creates and fills two topics, and then keeps writing to them and to the existing ones.
func (g *growth) startLoad(seed uint64, existing ...rig.Topic) {
	t, c := g.t, g.c
	g.rng, g.ledger = rand.New(rand.NewPCG(seed, 1)), rig.NewLedger()
	g.topics = []rig.Topic{{Name: "app-wide", Partitions: 36, Replicas: 3}, {Name: "app-more", Partitions: 12, Replicas: 3}}
	g.must(c.CreateTopics(g.topics...))
	writer := rig.WriterSpec{Name: "fill", Topics: g.topics, SizeMin: 8 << 10, Window: 256, Compress: kgo.NoCompression()}
	fill := rig.StartLoad(t, c.Addr(), g.ledger, seed, []rig.WriterSpec{writer})
	g.must(fill.WaitAcks(5000, growthWait))
	g.must(fill.Pause(growthWait))
	fill.Stop()
	g.topics = append(g.topics, existing...)
	g.load = rig.StartLoad(t, c.Addr(), g.ledger, seed+1, []rig.WriterSpec{
		{Name: "small", Topics: g.topics, SizeMin: 16, SizeMax: 200, Window: 64, Pace: 2 * time.Millisecond, Compress: kgo.NoCompression()},
		{Name: "acks-one", AcksOne: true, Topics: g.topics, SizeMin: 100, Window: 16, Pace: 5 * time.Millisecond,
			Compress: kgo.NoCompression()},
	})
	g.load.AllowOldEnds() // A reassignment replaces a running leader, which may hear of that after its successor.
	t.Cleanup(g.load.Stop)
}

func watchMetadata(t *testing.T, nodes []*cluster.Node) (end func() *cluster.MetadataHistory) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan *cluster.MetadataHistory, 1)
	go func() {
		h := &cluster.MetadataHistory{}
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			h.OpenNewFiles(nodes)
		}
		done <- h
	}()
	return func() *cluster.MetadataHistory {
		cancel()
		return <-done
	}
}

func (g *growth) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *growth) grow() {
	g.c.Nodes = g.all
	g.must(g.c.Start())
	g.command("cluster", "balance")
	g.wantEven()
}

// shrink decommissions three brokers, including two of the original three, so that the controller voters change
// too.
func (g *growth) shrink() {
	gone := []kafka.BrokerID{1, 2, kafka.BrokerID(4 + g.rng.IntN(3))}
	g.command("cluster", "decommission", "1", "2", fmt.Sprint(gone[2]))
	for _, id := range gone {
		if n := g.c.Node(id); n.Alive() {
			g.must(n.Stop(time.Minute))
		}
	}
	g.await("the three to be removed", func(s reassignment.Status) bool { return len(s.Brokers) == 3 && slices.Equal(s.Retired, gone) })
	g.wantEven()
}

// command runs a holdfast command to completion, and kills brokers while its reassignments run.
func (g *growth) command(args ...string) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	g.throttle(slowMoves)
	cmd := g.holdfast(ctx, append(args, "--yes", "--wait", (2*growthWait).String())...)
	ended := make(chan error, 1)
	go func() {
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%v: %w\n%s", args, err, out)
		}
		ended <- err
	}()
	victims := []func(reassignment.MoveStatus) kafka.BrokerID{g.controller, g.source, target}
	g.rng.Shuffle(len(victims), func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
	for _, victim := range victims {
		s := g.await("a move", func(s reassignment.Status) bool { return slices.ContainsFunc(s.Running, isCopying) })
		m := s.Running[slices.IndexFunc(s.Running, isCopying)]
		n := g.c.Node(victim(m))
		g.t.Logf("%v: killing broker %d while %s moves from %v to %v", args, n.ID, m.Place, m.From, m.To)
		n.Kill()
		g.kills++
		time.Sleep(time.Duration(g.rng.IntN(1500)) * time.Millisecond)
		g.must(n.Start())
		g.must(g.c.WaitStands(growthWait))
		g.must(g.c.WaitVoters(growthWait))
	}
	g.throttle(fastMoves)
	g.must(<-ended)
}

// holdfast returns a command of the cluster's administrator.
func (g *growth) holdfast(ctx context.Context, args ...string) *exec.Cmd {
	if g.admin != nil {
		return g.admin.Command(ctx, args...)
	}
	return g.all[2].Place.Tool(ctx, rig.Binary(g.t), args...)
}

func (g *growth) throttle(rate int) { g.configure(fmt.Sprint("move.bytes.per.second=", rate)) }

// configure changes a setting of the cluster.
func (g *growth) configure(setting string) {
	set := g.holdfast(g.t.Context(), "cluster", "config", "set", setting)
	if out, err := set.CombinedOutput(); err != nil {
		g.t.Fatalf("%v: %s", err, out)
	}
}

func isCopying(m reassignment.MoveStatus) bool {
	return m.BytesLeft > 0 && m.Topic != kafka.OffsetsTopic
}

func target(m reassignment.MoveStatus) kafka.BrokerID {
	return m.To[slices.IndexFunc(m.To, func(id kafka.BrokerID) bool { return !slices.Contains(m.From, id) })]
}

func (g *growth) controller(reassignment.MoveStatus) (id kafka.BrokerID) {
	g.must(g.c.Await(growthWait, func(ctx context.Context) (err error) {
		id, err = g.c.Controller(ctx)
		return err
	}))
	return id
}

func (g *growth) source(m reassignment.MoveStatus) kafka.BrokerID {
	led := func(p cluster.Partition) bool { return p.Leader > 0 }
	p, err := g.c.WaitPartition(growthWait, kafka.TopicPartition{Topic: m.Topic, Partition: m.Partition}, "a leader", led)
	g.must(err)
	return p.Leader
}

// await polls the reassignment status until ok accepts it. It queries broker 3, which is never decommissioned.
func (g *growth) await(what string, ok func(reassignment.Status) bool) (s reassignment.Status) {
	g.t.Helper()
	g.must(g.c.Await(growthWait, func(ctx context.Context) error {
		body, err := g.all[2].Get(ctx, "/v1/moves")
		if s = (reassignment.Status{}); err == nil {
			err = json.Unmarshal(body, &s)
		}
		if err == nil && !ok(s) {
			return fmt.Errorf("waiting for %s: %.1500s", what, body)
		}
		return err
	}))
	return s
}

// wantEven checks that every broker's log size is within 10 % of the mean. It uses the brokers' own metrics, and
// not the reassignment planner's figures.
func (g *growth) wantEven() {
	g.t.Helper()
	var bytes []int64
	var mean int64
	for _, n := range g.all {
		if n.Alive() {
			size, err := rig.Metric(n.Place.Admin, "kafka_log_log_size")
			g.must(err)
			bytes, mean = append(bytes, size), mean+size
		}
	}
	mean /= int64(len(bytes))
	g.t.Logf("bytes of each broker: %v", bytes)
	if slices.Min(bytes) < mean*90/100 || slices.Max(bytes) > mean*110/100 || mean == 0 {
		g.t.Errorf("the brokers hold %v bytes, want all within 10 %% of %d", bytes, mean)
	}
}

func (g *growth) judge() history.Report {
	g.must(errors.Join(g.load.Pause(growthWait), rig.Audit(g.c.Addr(), g.ledger, g.topics, growthWait)))
	g.load.Stop()
	if c := g.load.Complaints(); len(c) > 0 {
		g.t.Errorf("%d writes failed, such as: %s", len(c), c[0])
	}
	report := g.ledger.Report()
	if !report.OK() {
		g.t.Error(report)
	}
	moves, err := g.stopWatch().CheckReassignments()
	if g.must(err); moves < 48 {
		g.t.Errorf("the metadata log shows only %d moves", moves)
	}
	g.t.Logf("%d moves; %s", moves, report)
	return report
}
