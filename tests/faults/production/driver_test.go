//go:build rig

package production_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

// requestTimeout is the time after which a client leaves a broker that does not respond.
const requestTimeout = 3 * time.Second

// fault is one kind of fault.
type fault struct {
	name string
	// inject causes the fault, checks what must hold while it lasts, and ends it. It may leave brokers down.
	inject func(r *faultRun, victim *cluster.Node)
}

// faultRun is a cluster under load: producers and a consumer use a plain and a tiered topic, and groups commit offsets.
type faultRun struct {
	*production.Cluster
	t        *testing.T
	rng      *rand.Rand
	topics   []rig.Topic
	ledger   *rig.Ledger
	load     *rig.Load
	commits  *committer
	removals *removalLoad    // It may be nil.
	killed   []*cluster.Node // These brokers are started after the current fault. No other may have ended.
}

// runFaults injects the faults one at a time under load, and lets the cluster recover after each. Every write must be
// acknowledged and stored once and in order, the consumer must have read exactly those records, and no offset commit
// may be lost.
//
// A small run injects each fault once, with the active controller as the victim. A full run makes each broker the
// victim of each fault, and repeats all that until it has injected at least `rounds` faults.
func runFaults(t *testing.T, what string, rounds int, faults ...fault) {
	runFaultsWith(t, faultOptions{}, what, rounds, faults...)
}

// faultOptions add to what runFaults does.
type faultOptions struct {
	removesRecords bool // A removalLoad runs too.
}

func runFaultsWith(t *testing.T, options faultOptions, what string, rounds int, faults ...fault) {
	// With the default of slow.broker.ms, a busy test machine would get brokers demoted for minutes.
	o := production.Options{RoundTrip: production.BetweenZones, FileSystems: []string{"ext4", "xfs"},
		Set: []string{"slow.broker.ms=5000", "log.cleaner.backoff.ms=1000"}}
	production.Run(t, o, func(c *production.Cluster) {
		began, seed, injected := time.Now(), rig.Seed(t), 0
		r := &faultRun{Cluster: c, t: t, rng: rand.New(rand.NewPCG(seed, 0)), ledger: rig.NewLedger()}
		r.startLoad(seed)
		defer r.load.Stop()
		if options.removesRecords {
			r.removals = startRemovalLoad(r, seed)
			defer r.removals.load.Stop()
		}
		r.awaitRecovery()
		awaitEviction(t, c)
		for injected < rig.Rounds(t, 1, rounds) {
			for _, f := range faults {
				for _, victim := range r.victims() {
					r.sleepUpTo(time.Second)
					t.Logf("%s: %s (victim %d, %d writes so far)", time.Now().Format(time.TimeOnly), f.name, victim.ID, r.ledger.Acks())
					f.inject(r, victim)
					r.awaitRecovery()
					injected++
				}
			}
		}
		commits := r.commits.stop()
		figures := fmt.Sprintf("also %d offset commits", commits)
		if r.removals != nil {
			figures += ", " + r.removals.finish()
		}
		r.awaitConsumer()
		result := audit(t, c, r.load, r.ledger, r.topics).Result(what, seed)
		result.Rounds, result.Seconds = injected, time.Since(began).Seconds()
		result.Figures = figures
		rig.Record(t, result)
	})
}

func (r *faultRun) startLoad(seed uint64) {
	rolling := events
	rolling.Configs = map[string]string{"segment.bytes": "1048576"}
	must(r.t, r.CreateTopics(rolling))
	r.topics = []rig.Topic{rolling, production.Tiered}
	r.commits = startCommitter(r.t, r.Cluster, 2*requestTimeout)
	r.load = rig.StartLoad(r.t, r.Addr(), r.ledger, seed, []rig.WriterSpec{
		{Name: "small", Topics: r.topics, SizeMin: 16, SizeMax: 500, Window: 256, Rate: 100, Timeout: requestTimeout},
		{Name: "large", Topics: r.topics, SizeMin: 50 << 10, SizeMax: 400 << 10, Window: 8, Rate: 1, Timeout: requestTimeout},
		{Name: "burst", Topics: r.topics, SizeMin: 260 << 10, SizeMax: 600 << 10, Window: 12, InBursts: true, Timeout: requestTimeout}})
	r.load.AllowOldEnds()
}

func (r *faultRun) victims() []*cluster.Node {
	if rig.Full() {
		return r.Nodes
	}
	var controller kafka.BrokerID
	r.await(func(ctx context.Context) (err error) {
		controller, err = r.Controller(ctx)
		return err
	})
	return []*cluster.Node{r.Node(controller)}
}

func (r *faultRun) sleepUpTo(d time.Duration) { time.Sleep(time.Duration(r.rng.Int64N(int64(d)))) }

// await waits until `check` returns nil. It ends the test as soon as a client has seen an anomaly.
func (r *faultRun) await(check func(context.Context) error) {
	r.t.Helper()
	must(r.t, r.Await(waitTimeout, func(ctx context.Context) error {
		if report, failed := r.ledger.Report(), r.load.Complaints(); !report.OK() || len(failed) > 0 || r.t.Failed() {
			r.t.Fatalf("%s\n%s", report, strings.Join(failed, "\n"))
		}
		return check(ctx)
	}))
}

// awaitRecovery starts the killed brokers, and waits until all brokers are in sync, vote and lead partitions.
func (r *faultRun) awaitRecovery() {
	for _, n := range r.killed {
		must(r.t, n.Launch())
	}
	r.killed = nil
	must(r.t, r.WaitISR(waitTimeout, kafka.OffsetsTopic))
	must(r.t, r.WaitVoters(waitTimeout))
	spreadLeaders(r.t, r.Cluster, events.Name, production.Tiered.Name, kafka.OffsetsTopic)
	if r.removals != nil {
		spreadLeaders(r.t, r.Cluster, table.Name, purged.Name)
	}
	r.awaitWrites()
}

// awaitWrites waits until every partition has acknowledged a record that was sent after the call, and every group has
// checked its last commit and made a new one.
func (r *faultRun) awaitWrites() {
	r.t.Helper()
	commits := r.commits.count.Load() + 1 + commitGroups // One commit may be under way.
	r.pauseLoad()
	before := r.acknowledgedEnds()
	r.load.Resume()
	r.await(func(context.Context) error {
		for tp, end := range r.acknowledgedEnds() {
			if end == before[tp] {
				return fmt.Errorf("%s acknowledges no write after offset %d", tp, end)
			}
		}
		if n := r.commits.count.Load(); n < commits {
			return fmt.Errorf("offset commit %d is not acknowledged", n)
		}
		return nil
	})
}

// pauseLoad stops the producers, and waits for their pending writes.
func (r *faultRun) pauseLoad() {
	r.t.Helper()
	r.await(func(context.Context) error { return r.load.Pause(5 * time.Second) })
}

func (r *faultRun) acknowledgedEnds() map[kafka.TopicPartition]kafka.Offset {
	ends := map[kafka.TopicPartition]kafka.Offset{}
	r.ledger.Do(func(c *history.Checker) {
		for _, topic := range r.topics {
			for p := range kafka.PartitionIndex(topic.Partitions) {
				tp := kafka.TopicPartition{Topic: topic.Name, Partition: p}
				ends[tp] = c.Acknowledged(tp)
			}
		}
	})
	return ends
}

// awaitConsumer waits until the consumer that ran through the faults has read every acknowledged record.
func (r *faultRun) awaitConsumer() {
	r.pauseLoad()
	r.await(func(context.Context) error { return checkConsumed(r.ledger) })
}

func checkConsumed(ledger *rig.Ledger) error {
	var live history.Live
	ledger.Do(func(c *history.Checker) { live = c.Live() })
	if live.Present < live.Acknowledged {
		return fmt.Errorf("the consumer has read %d of %d acknowledged records", live.Present, live.Acknowledged)
	}
	return nil
}
