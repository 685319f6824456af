//go:build rig

package copier_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/faults/copier"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	copiers = 10
	// waitTimeout is the limit for any step that takes a few seconds on an idle machine.
	waitTimeout = 3 * time.Minute
)

// stage is three brokers, each on a disk that can lose power, and the transactional copier clients.
type stage struct {
	*cluster.Cluster
	t       *testing.T
	disks   []*rig.Disk
	feeder  *kgo.Client
	ledger  copier.Ledger
	copiers []*copier.Copier
	fed     int64 // records produced to each input partition
}

// Transactional copiers must copy every record exactly once despite faults. A full run has 1,000 transactions
// around each fault, and 100,000 in total.
func TestCopierCopiesOnce(t *testing.T) {
	began, seed := time.Now(), rig.Seed(t)
	s := newStage(t)
	accidents := []cluster.Accident{cluster.KillRandom, s.cutPower(3), cluster.PauseRandom(4 * time.Second),
		cluster.CutRandom(4 * time.Second), s.cutPower(1), cluster.KillAll}
	rounds, each, delayOneIn := rig.Rounds(t, 3, 100), 20, 50
	if rig.Full() {
		each, delayOneIn = 1000/copiers, 300
	}
	network := copier.NewNetwork(seed, delayOneIn)
	stop := s.startCopiers(seed, network)
	live := s.read(kgo.ReadCommitted())
	rng := rand.New(rand.NewPCG(seed, 1))
	for round := range rounds {
		if err := s.round(int64(each), accidents[round%len(accidents)], rng); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
	}
	stop()
	found := copier.Verdict{}
	for when, r := range map[string]*reader{"during the accidents": live, "afterwards": s.read(kgo.ReadCommitted())} {
		if v := s.judge(r); len(v) > 0 {
			t.Errorf("read %s: %v", when, v)
			found = v
		}
	}
	if v := s.judge(s.read(kgo.ReadUncommitted())); len(v[copier.ReadAborted]) == 0 {
		t.Errorf("a reader of everything saw nothing that was aborted, so the rig shows nothing: %v", v)
	}
	first, second := network.Ends[copier.Version1].Load(), network.Ends[copier.Version2].Load()
	if first == 0 || second == 0 || network.Delayed.Load() == 0 {
		t.Errorf("%d ends of version 1, %d of version 2 and %d late requests: some of each are needed",
			first, second, network.Delayed.Load())
	}
	rig.Record(t, rig.Result{What: "copiers under kills, pauses, cut links, power cuts and late requests", Seed: seed, Rounds: rounds,
		Lost: int64(len(found[copier.Lost])), Duplicated: int64(len(found[copier.Doubled])),
		Other: int64(len(found[copier.Torn]) + len(found[copier.ReadAborted])), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%d transactions were committed (half with each version of Kafka's transaction protocol) and %d "+
			"aborted, during %d injected faults and %d delayed requests",
			s.fed*copiers/copier.PerTransaction, s.ledger.Count(copier.Aborted), rounds, network.Delayed.Load())})
}

func newStage(t *testing.T) *stage {
	s := &stage{t: t}
	o := cluster.Options{Dir: rig.TempDir(t), Links: true,
		Set: []string{"offsets.topic.num.partitions=4", "transaction.state.log.num.partitions=4",
			"offsets.topic.segment.bytes=1048576", "transaction.state.log.segment.bytes=1048576", "log.cleaner.backoff.ms=1000"}}
	for range 3 {
		disk := rig.NewDisk(t, 3<<10)
		s.disks, o.Roots = append(s.disks, disk), append(o.Roots, disk.Path())
	}
	s.Cluster = cluster.Run(t, o)
	topics := []rig.Topic{{Name: copier.Input, Partitions: copiers, Replicas: 3}}
	for _, name := range copier.Outputs {
		topics = append(topics, rig.Topic{Name: name, Partitions: copier.OutputPartitions, Replicas: 3,
			Configs: map[string]string{"segment.bytes": "1048576"}})
	}
	if err := errors.Join(s.CreateTopics(topics...), s.WaitVoters(waitTimeout)); err != nil {
		t.Fatal(err)
	}
	s.feeder = rig.NewClient(t, s.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	return s
}

func (s *stage) startCopiers(seed uint64, network *copier.Network) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	for i := range int32(copiers) {
		c := &copier.Copier{Addr: s.Addr(), Partition: i, Version: copier.Version1 + copier.Version(i%2), Network: network,
			Ledger: &s.ledger, Rand: rand.New(rand.NewPCG(seed, uint64(2+i))),
			Report: func(err error) { s.t.Logf("copier %d starts again: %v", i, err) }, Fail: func(err error) { s.t.Error(err) }}
		s.copiers = append(s.copiers, c)
		running.Go(func() { c.Run(ctx) })
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// round produces input for the given number of transactions per copier, and injects the fault when a quarter of
// them are committed.
func (s *stage) round(transactions int64, accident cluster.Accident, rng *rand.Rand) error {
	before := s.fed
	s.fed += transactions * copier.PerTransaction
	var records []*kgo.Record
	for i := range (s.fed - before) * copiers {
		records = append(records, &kgo.Record{Topic: copier.Input, Partition: int32(i % copiers), Value: []byte("x")})
	}
	if err := s.feeder.ProduceSync(s.t.Context(), records...).FirstErr(); err != nil {
		return err
	}
	if err := s.awaitCopied(before + (s.fed-before)/4); err != nil {
		return err
	}
	if err := errors.Join(accident(s.Cluster, rng), s.Start()); err != nil {
		return err
	}
	if err := s.awaitCopied(s.fed); err != nil {
		return err
	}
	all := slices.Concat(copier.Outputs, []string{copier.Input, "__consumer_offsets", "__transaction_state"})
	return errors.Join(s.WaitISR(waitTimeout, all...), s.WaitVoters(waitTimeout))
}

// awaitCopied waits until the copiers have committed, on average, the given number of records.
func (s *stage) awaitCopied(records int64) error {
	return s.Await(waitTimeout, func(context.Context) error {
		var positions []int64
		sum := int64(0)
		for _, c := range s.copiers {
			position := c.Copied.Load()
			positions, sum = append(positions, position), sum+position
		}
		if sum < records*copiers {
			return fmt.Errorf("the copiers are at %v, and should reach %d", positions, records)
		}
		return nil
	})
}

// cutPower returns a fault that cuts the power of count brokers, which keep running for a moment without a disk.
func (s *stage) cutPower(count int) cluster.Accident {
	return func(c *cluster.Cluster, rng *rand.Rand) (err error) {
		victims := rng.Perm(len(s.disks))[:count]
		for _, i := range victims {
			err = errors.Join(err, s.disks[i].Cut())
		}
		for _, i := range victims {
			c.Nodes[i].Kill()
			err = errors.Join(err, s.disks[i].Restore())
		}
		return err
	}
}

// reader consumes the output topics from the start until the test ends.
type reader struct {
	mu   sync.Mutex
	seen []copier.Copy
	next map[string]map[int32]int64
}

func (s *stage) read(level kgo.IsolationLevel) *reader {
	client := rig.NewClient(s.t, s.Addr(), kgo.ConsumeTopics(copier.Outputs...), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(time.Second))
	r := &reader{next: map[string]map[int32]int64{}}
	for _, topic := range copier.Outputs {
		r.next[topic] = map[int32]int64{}
	}
	done := make(chan struct{})
	s.t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for s.t.Context().Err() == nil {
			for record := range client.PollFetches(s.t.Context()).RecordsAll() {
				if err := r.take(record); err != nil {
					s.t.Errorf("%s-%d at %d: %v", record.Topic, record.Partition, record.Offset, err)
				}
			}
		}
	}()
	return r
}

func (r *reader) take(record *kgo.Record) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next[record.Topic][record.Partition] = record.Offset + 1
	if record.Attrs.IsControl() {
		return nil
	}
	c, err := copier.ParseCopy(record.Topic, record.Value)
	r.seen = append(r.seen, c)
	return err
}

// judge waits until the reader has reached the end offsets, which shows that no open transaction blocks it, and
// then checks what it read.
func (s *stage) judge(r *reader) copier.Verdict {
	err := s.Await(waitTimeout, func(ctx context.Context) error {
		ends, err := kadm.NewClient(s.feeder).ListEndOffsets(ctx, copier.Outputs...)
		err = errors.Join(err, ends.Error())
		r.mu.Lock()
		defer r.mu.Unlock()
		ends.Each(func(end kadm.ListedOffset) {
			if next := r.next[end.Topic][end.Partition]; next < end.Offset {
				err = errors.Join(err, fmt.Errorf("the reader of %s-%d is at %d of %d", end.Topic, end.Partition, next, end.Offset))
			}
		})
		return err
	})
	if err != nil {
		s.t.Error(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return s.ledger.Judge(r.seen, copiers, s.fed)
}
