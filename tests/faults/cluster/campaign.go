package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/trial/history"
	"holdfast/tests/harness/rig"
)

// Accident is what happens to a cluster under load. Brokers may be down when it
// returns; links are whole and nobody is paused.
type Accident func(*Cluster, *rand.Rand) error

// Campaign is a number of rounds: load, accident, everything up again and in
// sync, every answer, and a complete read that the ledger judges.
type Campaign struct {
	Cluster  Options
	Rounds   int
	Seed     uint64
	Accident Accident
	// Machines, if any, gives each cluster machines of its own, and says what
	// happens to them; then there is no Accident.
	Machines func(testing.TB) Machines
	// OldEnds: brokers are paused or cut off, see rig.Load.AllowOldEnds.
	OldEnds bool
	// AuditEvery is how many rounds go by between two complete reads; 0: one. What
	// the writers and the tail readers saw is judged in every case.
	AuditEvery int
	// Deadline ends the campaign between two clusters; the zero time is never.
	Deadline time.Time
	// Until stops at the first anomaly of the kind, for planted faults; empty: every
	// round is made, and none is expected.
	Until history.Kind
}

// Machines are what the brokers of one cluster run on.
type Machines struct {
	Roots    []string // as in Options
	Accident Accident
	Prepared func() error // if any, is called when the topics exist
}

// roundsPerCluster is how many accidents one cluster lives through: each complete
// read takes all of its records.
const roundsPerCluster = 20

// Run makes the campaign. An error is a failure that is not an anomaly: the
// cluster did not come back, did not answer, or refused a write for good.
//
// Each cluster is a subtest; as many live side by side as -parallel allows. With
// Until they live one after the other.
func (c Campaign) Run(t *testing.T) (rig.Outcome, error) {
	t.Helper()
	began := time.Now()
	sum := rig.Outcome{Report: history.Report{Counts: map[history.Kind]int64{}}}
	var mu sync.Mutex
	var errs []error
	live := func(t *testing.T, number int) {
		first := number * roundsPerCluster
		out, err := c.live(t, number, min(roundsPerCluster, c.Rounds-first))
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			errs = append(errs, fmt.Errorf("cluster %d, round %d: %w", number+1, out.Rounds+1, err))
		}
		if out.Found > 0 && sum.Found == 0 {
			sum.Found = first + out.Found
		}
		sum.Report = rig.Sum(sum.Report, out.Report)
		sum.Rounds += out.Rounds
		sum.Restarts = append(sum.Restarts, out.Restarts...)
	}
	clusters := (c.Rounds + roundsPerCluster - 1) / roundsPerCluster
	if c.Until != "" || clusters == 1 {
		for number := 0; number < clusters && sum.Found == 0 && errs == nil; number++ {
			live(t, number)
		}
	} else {
		t.Run("clusters", func(t *testing.T) {
			for number := range clusters {
				t.Run(fmt.Sprint(number+1), func(t *testing.T) {
					t.Parallel()
					live(t, number)
				})
			}
		})
	}
	sum.Seconds = time.Since(began).Seconds()
	if errs == nil && sum.Found == 0 && sum.Rounds < c.Rounds {
		errs = append(errs, fmt.Errorf("%d of %d rounds were made", sum.Rounds, c.Rounds))
	}
	return sum, errors.Join(errs...)
}

// live is the life of one cluster.
func (c Campaign) live(tb testing.TB, number, rounds int) (rig.Outcome, error) {
	out := rig.Outcome{Report: history.Report{Counts: map[history.Kind]int64{}}}
	if !c.Deadline.IsZero() && time.Now().After(c.Deadline) {
		return out, errors.New("out of time")
	}
	if c.Machines == nil {
		c.Machines = func(testing.TB) Machines { return Machines{Accident: c.Accident} }
	}
	e := era{Campaign: c, Machines: c.Machines(tb), rng: rand.New(rand.NewPCG(c.Seed, uint64(number+2))), out: &out}
	err := e.run(tb, number, rounds)
	return out, err
}

// era is the life of one cluster.
type era struct {
	Campaign
	Machines
	rng     *rand.Rand
	out     *rig.Outcome
	cluster *Cluster
	ledger  *rig.Ledger
	load    *rig.Load
}

func (e *era) run(tb testing.TB, number, rounds int) error {
	o := e.Cluster
	o.Dir, o.Roots = filepath.Join(o.Dir, fmt.Sprintf("cluster-%d", number)), e.Roots
	o.Env = append([]string{rig.DrawCPUs(tb)}, o.Env...)
	e.cluster = New(tb, o)
	defer e.cluster.End()
	if err := e.cluster.Start(); err != nil {
		return err
	}
	if err := e.cluster.CreateTopics(Topics()...); err != nil {
		return err
	}
	if e.Prepared != nil {
		if err := e.Prepared(); err != nil {
			return err
		}
	}
	e.ledger = rig.NewLedger()
	e.load = rig.StartLoad(tb, e.cluster.Addr(), e.ledger, e.rng.Uint64(), Writers())
	defer e.load.Stop()
	if e.OldEnds {
		e.load.AllowOldEnds()
	}
	for i := range rounds {
		last := i == rounds-1
		if err := e.round(tb, last || e.AuditEvery <= 1 || (i+1)%e.AuditEvery == 0); err != nil {
			return err
		}
		if e.Until != "" && e.out.Found > 0 {
			return nil
		}
	}
	return nil
}

// End kills what still runs and removes the data: a campaign has many clusters,
// and one disk.
func (c *Cluster) End() {
	for _, n := range c.Nodes {
		if n.Alive() {
			n.Kill()
		}
		if !c.tb.Failed() {
			_ = n.Wipe()
		}
	}
}

// round is one accident.
func (e *era) round(tb testing.TB, audit bool) error {
	e.load.Resume()
	if err := e.load.WaitAcks(20, 60*time.Second); err != nil {
		return fmt.Errorf("under load: %w\n%s", err, e.cluster.Tails(3000))
	}
	time.Sleep(upTo(e.rng, 700*time.Millisecond))
	if err := e.Machines.Accident(e.cluster, e.rng); err != nil {
		return fmt.Errorf("accident: %w", err)
	}
	began := time.Now()
	if err := e.cluster.Start(); err != nil {
		return err
	}
	e.out.Restarts = append(e.out.Restarts, time.Since(began))
	patience := 90 * time.Second
	if e.Until != "" {
		patience = 10 * time.Second // a lying broker may never be in sync again
	}
	if err := e.cluster.WaitISR(patience, names(Topics())...); err != nil && e.Until == "" {
		return fmt.Errorf("in sync again: %w", err)
	}
	if _, ours := e.cluster.o.Target.(rig.Holdfast); ours && e.Until == "" {
		// A second vote may not be taken away before the first one is back.
		if err := e.cluster.WaitVoters(60 * time.Second); err != nil {
			return fmt.Errorf("every vote again: %w", err)
		}
	}
	e.out.Rounds++
	if !audit && e.Until == "" {
		return nil
	}
	return e.judge(tb)
}

// judge waits for every answer, reads everything and lets the ledger say.
func (e *era) judge(tb testing.TB) error {
	patience := 90 * time.Second
	if e.Until != "" {
		patience = 15 * time.Second // a lying broker may hang its clients, too
	}
	err := e.load.Pause(patience)
	if err != nil {
		e.load.Stop() // the answers that are still out stay unknown
	}
	err = errors.Join(err, rig.Audit(e.cluster.Addr(), e.ledger, Topics(), patience))
	e.out.Report = e.ledger.Report()
	if bad := e.out.Report.Count(e.Until) > 0 || e.Until == "" && !e.out.Report.OK(); bad && e.out.Found == 0 {
		e.out.Found = e.out.Rounds
		tb.Logf("first anomaly in round %d: %s", e.out.Rounds, e.out.Report)
	}
	if e.Until != "" && e.out.Found > 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, e.cluster.Tails(3000))
	}
	if c := e.load.Complaints(); len(c) > 0 {
		return fmt.Errorf("%d writes refused for good, such as: %s", len(c), c[0])
	}
	return nil
}

// CreateTopics creates the topics and waits until every replica is in sync.
func (c *Cluster) CreateTopics(topics ...rig.Topic) error {
	rig.CreateTopics(c.tb, c.ask, topics...)
	return c.WaitISR(startLimit, names(topics)...)
}

// Topics are those of a campaign: one partition; six that roll their segments
// often, with the replicas that the cluster makes by itself; and three with two
// replicas, of which each death leaves one too few.
func Topics() []rig.Topic {
	return []rig.Topic{
		{Name: "one", Partitions: 1, Replicas: 3},
		{Name: "six", Partitions: 6, Replicas: rig.DefaultReplicas, Configs: map[string]string{"segment.bytes": "4194304"}},
		{Name: "pair", Partitions: 3, Replicas: 2},
	}
}

// Writers are producers of several habits: small records many at a time, one at
// a time, compressed ones of mixed sizes, batches that pass any journal by, and
// one with acks=1 that has no idempotence.
func Writers() []rig.WriterSpec {
	t := Topics()
	list := []rig.WriterSpec{
		{Name: "small", Topics: t, SizeMin: 16, SizeMax: 200, Window: 64, Pace: 500 * time.Microsecond, Compress: kgo.NoCompression()},
		{Name: "single", Topics: t[:1], SizeMin: 100, Window: 1, Pace: time.Millisecond, Compress: kgo.NoCompression()},
		{Name: "mixed", Topics: t[1:], SizeMin: 100, SizeMax: 16 << 10, Window: 32, Pace: 2 * time.Millisecond, Linger: 5 * time.Millisecond, Compress: kgo.SnappyCompression()},
		{Name: "large", Topics: t[:2], SizeMin: 50 << 10, SizeMax: 400 << 10, Window: 8, Pace: 100 * time.Millisecond, Compress: kgo.NoCompression()},
		{Name: "acks-one", AcksOne: true, Topics: t[:2], SizeMin: 100, SizeMax: 1000, Window: 16, Pace: 2 * time.Millisecond, Compress: kgo.ZstdCompression()},
	}
	for i := range list {
		list[i].Timeout = time.Second // a leader that is paused never answers, and its connection stays
	}
	return list
}

// upTo is a random time below d.
func upTo(rng *rand.Rand, d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }
