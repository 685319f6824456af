//go:build rig

package failover_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	topic      = "app-gaps"
	partitions = 6 // so that there is a leader that is the controller, and one that is not
	perSecond  = 1000
)

// row is one kind of accident with its bounds; 0 is no bound.
type row struct {
	name     string
	p50, p99 time.Duration
	// leads picks the partition's leader by whether it is the controller too.
	leads func(leaderIsController bool) bool
	// strike does it to the broker and mend undoes it; the victim is the leader
	// unless follower is set.
	follower     bool
	strike, mend func(*production.Cluster, *cluster.Node) error
}

func rows() []row {
	any, alone, both := func(bool) bool { return true }, func(both bool) bool { return !both }, func(both bool) bool { return both }
	hold := func(_ *production.Cluster, n *cluster.Node) error { return n.Pause() }
	release := func(_ *production.Cluster, n *cluster.Node) error { n.Resume(); return nil }
	isolate := func(c *production.Cluster, n *cluster.Node) error { c.CutOff(n.ID); return nil }
	heal := func(c *production.Cluster, _ *cluster.Node) error { c.RepairLinks(); return nil }
	kill := func(_ *production.Cluster, n *cluster.Node) error { n.Kill(); return nil }
	start := func(c *production.Cluster, _ *cluster.Node) error { return c.Start() }
	return []row{
		{name: "leader killed", p50: 500 * time.Millisecond, p99: 1500 * time.Millisecond, leads: alone, strike: kill, mend: start},
		{name: "broker that is leader and controller killed", p50: 500 * time.Millisecond, p99: 1500 * time.Millisecond, leads: both,
			strike: kill, mend: start},
		{name: "leader paused", p99: 3 * time.Second, leads: alone, strike: hold, mend: release},
		{name: "broker that is leader and controller paused", p99: 3 * time.Second, leads: both, strike: hold, mend: release},
		{name: "leader cut off", p99: 3 * time.Second, leads: alone, strike: isolate, mend: heal},
		{name: "broker that is leader and controller cut off", p99: 3 * time.Second, leads: both, strike: isolate, mend: heal},
		{name: "follower killed", p99: 500 * time.Millisecond, leads: any, follower: true, strike: kill, mend: start},
		{name: "leader stopped with SIGTERM", p99: 500 * time.Millisecond, leads: any,
			strike: func(_ *production.Cluster, n *cluster.Node) error { return n.Stop(30 * time.Second) }, mend: start},
	}
}

// TestGaps measures one row at a time, because the start of another cluster would lengthen the gaps.
func TestGaps(t *testing.T) {
	for _, r := range rows() {
		t.Run(r.name, func(t *testing.T) {
			// Brokers that share a disk would wait for each other's fsyncs.
			o := production.Options{RoundTrip: production.BetweenZones, SimulatesDisks: true}
			production.Run(t, o, func(c *production.Cluster) {
				for _, v := range c.Volumes {
					if err := v.Set(rig.CloudVolume); err != nil {
						t.Fatal(err)
					}
				}
				measure(t, c, r, rig.Rounds(t, 3, 30))
			})
		})
	}
}

func measure(t *testing.T, c *production.Cluster, r row, rounds int) {
	began := time.Now()
	if err := c.CreateTopics(rig.Topic{Name: topic, Partitions: partitions, Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	var gaps, elected []time.Duration
	var acked, failed int64
	for range rounds {
		gap, w, err := once(c, r)
		acked, failed = acked+w.acked, failed+w.failed
		if err != nil {
			t.Fatalf("after %d rounds: %v\n%s", len(gaps), err, c.Tails(2000))
		}
		gaps, elected = append(gaps, gap), append(elected, w.elected)
		t.Logf("gap %v, another leader after %v", gap, w.elected)
	}
	slices.Sort(elected)
	slices.Sort(gaps)
	p50, p99 := gaps[len(gaps)/2], gaps[min(len(gaps)-1, len(gaps)*99/100)]
	if failed > 0 {
		t.Errorf("%d records were refused for good", failed)
	}
	if r.p50 > 0 && p50 > allowed(r.p50) {
		t.Errorf("p50 of the longest gap %v, want at most %v", p50, allowed(r.p50))
	}
	if p99 > allowed(r.p99) {
		t.Errorf("p99 of the longest gap %v, want at most %v", p99, allowed(r.p99))
	}
	rig.Record(t, rig.Result{What: "longest gap without an acknowledgement, 1,000 records/s, " + r.name, Rounds: len(gaps), Acknowledged: acked, Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("p50 %v pause in writes, p99 %v, longest pause %v; another leader is named within %v, worst %v",
			p50.Round(time.Millisecond), p99.Round(time.Millisecond), gaps[len(gaps)-1].Round(time.Millisecond),
			elected[len(elected)/2].Round(time.Millisecond), elected[len(elected)-1].Round(time.Millisecond))})
}

// allowed is the bound itself in a full run. A few rounds on a busy machine are no
// measurement: there only silence fails.
func allowed(bound time.Duration) time.Duration {
	if rig.Full() {
		return bound
	}
	return 5*bound + 2*time.Second
}

// once is one accident: everything in sync, a writer, the strike, writes again.
func once(c *production.Cluster, r row) (time.Duration, *writer, error) {
	w := &writer{}
	if err := c.WaitISR(60*time.Second, topic); err != nil {
		return 0, w, err
	}
	p, err := pick(c, r)
	if err != nil {
		return 0, w, err
	}
	victim := p.Leader
	if r.follower {
		victim = p.Follower()
	}
	if err := w.start(c.Addr(), p.Index); err != nil {
		return 0, w, err
	}
	defer w.stop()
	if err := w.await(time.Now(), 200, 20*time.Second); err != nil {
		return 0, w, fmt.Errorf("before the accident: %w", err)
	}
	struck := time.Now()
	if err := r.strike(c, c.Node(victim)); err != nil {
		return 0, w, err
	}
	const settle = 200 * time.Millisecond
	if r.follower {
		time.Sleep(settle)
	} else if err := w.awaitLeader(c, p, struck); err != nil {
		return 0, w, err
	}
	// Flowing again: many records that were sent after the strike.
	if err := w.await(time.Now(), 1000, 40*time.Second); err != nil {
		return 0, w, fmt.Errorf("after the accident: %w", err)
	}
	gap := w.longestGap(struck)
	w.stop()
	return gap, w, r.mend(c, c.Node(victim))
}

// awaitLeader notes when the other brokers name another leader: how much of the gap
// is the cluster's, and how much the client's.
func (w *writer) awaitLeader(c *production.Cluster, p cluster.Partition, struck time.Time) error {
	tp := kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(p.Index)}
	err := c.WaitLeader(40*time.Second, tp, p.Leader, c.Others(p.Leader)[0])
	w.elected = time.Since(struck)
	return err
}

// pick finds a partition whose leader fits the row. Leaders move back to where they
// were by themselves, so that it may take a while; a topic is made anew until then.
func pick(c *production.Cluster, r row) (found cluster.Partition, err error) {
	err = c.Await(30*time.Second, func(ctx context.Context) error {
		boss, err := c.Controller(ctx)
		if err != nil {
			return err
		}
		list, err := c.Partitions(ctx, topic)
		if err != nil {
			return err
		}
		for _, p := range list {
			if p.Leader > 0 && r.leads(p.Leader == boss) {
				found = p
				return nil
			}
		}
		return fmt.Errorf("no partition of %s fits %q: the controller is broker %d", topic, r.name, boss)
	})
	return found, err
}

// writer sends a thousand records a second to one partition, whatever becomes of
// them, and notes when each is acknowledged.
type writer struct {
	mu     sync.Mutex
	acks   []time.Time // when it was acknowledged
	sent   []time.Time // when that record was sent
	acked  int64
	failed int64

	elected time.Duration // from the strike until another leader was named

	client *kgo.Client
	cancel context.CancelFunc
	ended  sync.WaitGroup
}

func (w *writer) start(addr string, partition int32) error {
	// A broker that is paused or cut off never answers, and its connection stays: only
	// the client's own patience ends that, several times over: it asks such a broker for
	// the new leader, too. It is a tenth of a second here, and as much for the broker. And
	// it has nobody to tell it of the new leader, but by asking now and then. Requests that
	// are on their way to a paused broker give up one after the other, so that there is one:
	// with five, as the idempotent producer has them, the client's part is up to a second.
	const patience = 100 * time.Millisecond
	cl, err := kgo.NewClient(rig.Options(addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(100_000),
		kgo.ProduceRequestTimeout(patience), kgo.RequestTimeoutOverhead(patience), kgo.DialTimeout(patience), kgo.MetadataMaxAge(2*patience), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1))...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	w.client, w.cancel = cl, cancel
	w.ended.Go(func() {
		value := make([]byte, 100)
		for next := time.Now(); ctx.Err() == nil; next = next.Add(time.Second / perSecond) {
			if wait := time.Until(next); wait > 0 {
				time.Sleep(wait)
			}
			sent := time.Now()
			cl.Produce(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: value}, func(_ *kgo.Record, err error) {
				w.mu.Lock()
				defer w.mu.Unlock()
				switch {
				case err == nil:
					w.acks, w.sent = append(w.acks, time.Now()), append(w.sent, sent)
					w.acked++
				case ctx.Err() == nil:
					w.failed++
				}
			})
		}
	})
	return nil
}

// stop ends the writer. It may be called twice.
func (w *writer) stop() {
	w.cancel()
	w.client.Close()
	w.ended.Wait()
}

// await waits until n records that were sent after from are acknowledged.
func (w *writer) await(from time.Time, n int, limit time.Duration) error {
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		w.mu.Lock()
		have := 0
		for i := len(w.sent) - 1; i >= 0 && have < n && w.sent[i].After(from); i-- {
			have++
		}
		w.mu.Unlock()
		if have >= n {
			return nil
		}
	}
	return fmt.Errorf("no %d acknowledgements of new records within %v", n, limit)
}

// longestGap is the longest time between two acknowledgements of which the second
// came after the strike.
func (w *writer) longestGap(struck time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.SortFunc(w.acks, func(a, b time.Time) int { return a.Compare(b) })
	for i := 1; i < len(w.acks); i++ {
		if w.acks[i].After(struck) {
			longest = max(longest, w.acks[i].Sub(w.acks[i-1]))
		}
	}
	return longest
}

// TestStarvedBrokerCausesNoElection lets each broker in its turn run for a tenth of
// the time only: no leader and no controller changes.
func TestStarvedBrokerCausesNoElection(t *testing.T) {
	t.Parallel()
	starve := 4 * time.Second
	if rig.Full() {
		starve = time.Minute
	}
	began := time.Now()
	c := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t)})
	if err := c.CreateTopics(rig.Topic{Name: topic, Partitions: partitions, Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	look := func() (kafka.BrokerID, []cluster.Partition) {
		var boss kafka.BrokerID
		var list []cluster.Partition
		err := c.Await(20*time.Second, func(ctx context.Context) (err error) {
			if boss, err = c.Controller(ctx); err != nil {
				return err
			}
			list, err = c.Partitions(ctx, topic)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return boss, list
	}
	for _, n := range c.Nodes {
		boss, before := look()
		for end := time.Now().Add(starve); time.Now().Before(end); {
			n.Process().Signal(syscall.SIGSTOP)
			time.Sleep(90 * time.Millisecond)
			n.Process().Signal(syscall.SIGCONT)
			time.Sleep(10 * time.Millisecond)
		}
		afterBoss, after := look()
		if afterBoss != boss {
			t.Errorf("broker %d was starved: the controller moved from %d to %d", n.ID, boss, afterBoss)
		}
		for i := range after {
			if after[i].Epoch != before[i].Epoch {
				t.Errorf("broker %d was starved: partition %d went from %s to %s", n.ID, i, before[i], after[i])
			}
		}
	}
	rig.Record(t, rig.Result{What: fmt.Sprintf("each broker in turn at a tenth of its time for %v: no election", starve), Rounds: 3, Seconds: time.Since(began).Seconds()})
}
