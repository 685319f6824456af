package rig

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
)

// WriterSpec is one producer of a load.
type WriterSpec struct {
	Name     string
	AcksOne  bool // acks=1 without idempotence, one request at a time; otherwise acks=all with idempotence
	Topics   []Topic
	SizeMin  int // of a value, in bytes
	SizeMax  int
	Window   int // records that may be without an answer
	Pace     time.Duration
	Rate     int // records a second, instead of Pace; a delay of up to 0.1 s is made up for
	Linger   time.Duration
	Timeout  time.Duration // of one request, after which another broker is asked; 0: 5 s and the client's own slack
	Compress kgo.CompressionCodec
	InBursts bool // it sends only what Load.Burst asks for
}

// Load is a set of writers and one tail reader that run through every accident
// and never give up.
type Load struct {
	addr    string
	topics  []Topic
	ledger  *Ledger
	writers []*writer
	cancel  context.CancelFunc
	running sync.WaitGroup
	paused  atomic.Bool
	oldEnds atomic.Bool
	noEnds  atomic.Bool
	written atomic.Int64 // the longest that a record has waited for its acknowledgement
	read    atomic.Int64 // the longest from sending a record to reading it

	mu       sync.Mutex
	complain []string        // answers that a producer took for final
	waits    []time.Duration // for acknowledgements, the first waitsMax since Median
	consumed map[kafka.TopicPartition]kafka.Offset
}

type writer struct {
	spec   WriterSpec
	client *kgo.Client
	id     history.Writer
	rng    *rand.Rand
	parked atomic.Bool
	owed   atomic.Int64 // records of a burst that are not sent yet
}

// StartLoad starts the writers against topics that exist. Stop ends it.
func StartLoad(tb testing.TB, addr string, ledger *Ledger, seed uint64, specs []WriterSpec) *Load {
	tb.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	l := &Load{addr: addr, ledger: ledger, cancel: cancel, consumed: map[kafka.TopicPartition]kafka.Offset{}}
	seen := map[string]bool{}
	for i, s := range specs {
		w := &writer{spec: s, rng: rand.New(rand.NewPCG(seed, uint64(i)))}
		ledger.Do(func(c *history.Checker) { w.id = c.AddWriter(!s.AcksOne) })
		w.client = NewClient(tb, addr, w.options()...)
		l.writers = append(l.writers, w)
		for _, t := range s.Topics {
			if !seen[t.Name] {
				seen[t.Name] = true
				l.topics = append(l.topics, t)
			}
		}
	}
	for _, w := range l.writers {
		l.running.Go(func() { l.write(ctx, w) })
	}
	tail := NewClient(tb, addr, kgo.ConsumePartitions(startOf(l.topics)), kgo.FetchMaxWait(200*time.Millisecond))
	l.running.Go(func() { l.tail(ctx, tail) })
	l.running.Go(func() { l.watchEnds(ctx, tail) })
	return l
}

func (w *writer) options() []kgo.Opt {
	opts := []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MaxBufferedRecords(w.spec.Window),
		kgo.ProducerLinger(w.spec.Linger),
		kgo.ProducerBatchCompression(w.spec.Compress),
		kgo.ProduceRequestTimeout(5 * time.Second),
	}
	if w.spec.Timeout > 0 {
		opts = append(opts, kgo.ProduceRequestTimeout(w.spec.Timeout), kgo.RequestTimeoutOverhead(w.spec.Timeout))
	}
	if w.spec.AcksOne {
		return append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1))
	}
	return opts
}

// write sends until the context ends. It parks while the load is paused.
func (l *Load) write(ctx context.Context, w *writer) {
	due := time.Now()
	for ctx.Err() == nil {
		if l.paused.Load() || w.spec.InBursts && w.owed.Load() == 0 {
			w.parked.Store(true)
			wait(ctx, time.Millisecond)
			continue
		}
		w.parked.Store(false)
		l.send(ctx, w)
		if w.spec.InBursts {
			w.owed.Add(-1)
		}
		if w.spec.Pace > 0 {
			wait(ctx, w.spec.Pace)
		}
		if w.spec.Rate > 0 {
			if time.Since(due) > 100*time.Millisecond {
				due = time.Now()
			}
			due = due.Add(time.Second / time.Duration(w.spec.Rate))
			wait(ctx, time.Until(due))
		}
	}
}

func (l *Load) send(ctx context.Context, w *writer) {
	t := w.spec.Topics[w.rng.IntN(len(w.spec.Topics))]
	tp := kafka.TopicPartition{Topic: t.Name, Partition: kafka.PartitionIndex(w.rng.Int32N(t.Partitions))}
	size := w.spec.SizeMin
	if more := w.spec.SizeMax - w.spec.SizeMin; more > 0 {
		size += w.rng.IntN(more)
	}
	var v history.Value
	l.ledger.Do(func(c *history.Checker) { v = c.Invoke(w.id, tp) })
	value := make([]byte, size)
	v.Encode(value)
	began := time.Now()
	w.client.Produce(ctx, &kgo.Record{Topic: tp.Topic, Partition: int32(tp.Partition), Value: value}, func(r *kgo.Record, err error) {
		switch {
		case err == nil:
			l.ledger.Acknowledge(v, r.Offset)
			l.waited(time.Since(began))
		case ctx.Err() == nil:
			l.complaint(fmt.Sprintf("%s gave up on %s of %s: %v", w.spec.Name, v, tp, err))
		}
	})
}

// tail reads everything as it comes, as a consumer that lives through the
// accidents would: what it was shown must still be there afterwards.
func (l *Load) tail(ctx context.Context, cl *kgo.Client) {
	reader := l.ledger.NewReader()
	near := map[kafka.TopicPartition]bool{} // partitions that it has caught up with: it begins with what there was before
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) {
			tp, age := kafka.TopicPartition{Topic: r.Topic, Partition: kafka.PartitionIndex(r.Partition)}, time.Since(r.Timestamp)
			if near[tp] = near[tp] || age <= 100*time.Millisecond; near[tp] {
				raise(&l.read, age)
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			l.consumed[tp] = kafka.Offset(r.Offset + 1)
		})
		l.ledger.Do(func(c *history.Checker) {
			fetches.EachRecord(func(r *kgo.Record) {
				tp := kafka.TopicPartition{Topic: r.Topic, Partition: kafka.PartitionIndex(r.Partition)}
				if v, err := history.Decode(r.Value); err != nil {
					c.PollCorrupt(reader, tp, kafka.Offset(r.Offset), err)
				} else {
					c.Poll(reader, tp, kafka.Offset(r.Offset), v)
				}
			})
		})
	}
}

// Consumed returns, for each partition of which the tail reader has read a record, the offset that it reads next.
func (l *Load) Consumed() map[kafka.TopicPartition]kafka.Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.consumed)
}

func raise(most *atomic.Int64, d time.Duration) {
	for old := most.Load(); int64(d) > old && !most.CompareAndSwap(old, int64(d)); old = most.Load() {
	}
}

// Longest is how long a record has waited at most since the last call: to be acknowledged, and from
// being sent to being read.
func (l *Load) Longest() (written, read time.Duration) {
	return time.Duration(l.written.Swap(0)), time.Duration(l.read.Swap(0))
}

const waitsMax = 1 << 18

func (l *Load) waited(d time.Duration) {
	raise(&l.written, d)
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waits) < waitsMax {
		l.waits = append(l.waits, d)
	}
}

// Median is how long the records have waited that were acknowledged since the last call, if there were any.
func (l *Load) Median() (time.Duration, bool) { return l.Percentile(50) }

// Percentile is like Median, for a percentile below 100.
func (l *Load) Percentile(percent int) (time.Duration, bool) {
	l.mu.Lock()
	waits := l.waits
	l.waits = nil
	l.mu.Unlock()
	if len(waits) == 0 {
		return 0, false
	}
	slices.Sort(waits)
	return waits[len(waits)*percent/100], true
}

// Pause stops new sends and waits at most d until every record has its answer.
func (l *Load) Pause(d time.Duration) error {
	l.paused.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	for _, w := range l.writers {
		for !w.parked.Load() {
			if ctx.Err() != nil {
				return fmt.Errorf("pause the load: %s is stuck in a send after %v", w.spec.Name, d)
			}
			wait(ctx, time.Millisecond)
		}
		if err := w.client.Flush(ctx); err != nil {
			return fmt.Errorf("pause the load: %s waits for %d answers after %v", w.spec.Name, w.client.BufferedProduceRecords(), d)
		}
	}
	return nil
}

// Resume lets the writers go on.
func (l *Load) Resume() { l.paused.Store(false) }

// Burst has each writer with InBursts send `count` more records. It does not wait for them.
func (l *Load) Burst(count int64) {
	for _, w := range l.writers {
		if w.spec.InBursts {
			w.owed.Add(count)
		}
	}
}

// WaitAcks waits at most d until n more records are acknowledged.
func (l *Load) WaitAcks(n int64, d time.Duration) error {
	goal := l.ledger.Acks() + n
	for deadline := time.Now().Add(d); l.ledger.Acks() < goal; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			return fmt.Errorf("%d of %d acknowledgements within %v", n-(goal-l.ledger.Acks()), n, d)
		}
	}
	return nil
}

// Complaints are the answers that a producer took for final. There are none
// unless the broker refuses what it must accept.
func (l *Load) Complaints() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]string(nil), l.complain...)
}

func (l *Load) complaint(s string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.complain) < 20 {
		l.complain = append(l.complain, s)
	}
}

// Stop ends the writers and readers. It may be called twice.
func (l *Load) Stop() {
	l.cancel()
	for _, w := range l.writers {
		w.client.Close()
	}
	l.running.Wait()
}

func wait(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

func startOf(topics []Topic) map[string]map[int32]kgo.Offset {
	m := map[string]map[int32]kgo.Offset{}
	for _, t := range topics {
		m[t.Name] = map[int32]kgo.Offset{}
		for p := range t.Partitions {
			m[t.Name][p] = kgo.NewOffset().At(0)
		}
	}
	return m
}

func partitionsOf(topics []Topic) []kafka.TopicPartition {
	var out []kafka.TopicPartition
	for _, t := range topics {
		for p := range t.Partitions {
			out = append(out, kafka.TopicPartition{Topic: t.Name, Partition: kafka.PartitionIndex(p)})
		}
	}
	return out
}

func namesOf(topics []Topic) []string {
	var out []string
	for _, t := range topics {
		out = append(out, t.Name)
	}
	return out
}
