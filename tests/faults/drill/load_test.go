//go:build rig

package drill_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/drill"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

const (
	partitions = 3
	group      = "billing"
)

var topics = []string{drill.Plain, drill.Trimmed, drill.Transactional, drill.Compacted}

// load is a set of concurrent client loops. After an error, a loop restarts with a new client.
type load struct {
	*drill.Ledger
	t      *testing.T
	addr   string
	ctx    context.Context
	cancel context.CancelFunc
	group  sync.WaitGroup

	writes, commits, aborts, trims, advances atomic.Int64
}

func startLoad(t *testing.T, addr string, seed uint64) *load {
	for _, name := range topics {
		topic := rig.Topic{Name: name, Partitions: partitions, Replicas: 3}
		if name == drill.Compacted {
			topic.Configs = map[string]string{"cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0.01"}
		}
		rig.CreateTopics(t, newClient(t, addr), topic)
	}
	l := &load{Ledger: drill.NewLedger(), t: t, addr: addr}
	l.ctx, l.cancel = context.WithCancel(t.Context())
	t.Cleanup(l.kill)
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.ZstdCompression()} {
		plain, transactional := rand.New(rand.NewPCG(seed, uint64(2*i+1))), rand.New(rand.NewPCG(seed, uint64(2*i+2)))
		l.repeat(func(cl *kgo.Client) error { return l.write(cl, plain) }, kgo.ProducerBatchCompression(codec))
		l.repeat(func(cl *kgo.Client) error { return l.transact(cl, transactional) }, kgo.ProducerBatchCompression(codec),
			kgo.TransactionalID(fmt.Sprint("load-", i)))
	}
	l.repeat(l.trim)
	l.repeat(l.advance)
	return l
}

func (l *load) repeat(step func(*kgo.Client) error, options ...kgo.Opt) {
	options = rig.Options(l.addr, append(options, kgo.WithContext(l.ctx), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	run := func() error {
		cl, err := kgo.NewClient(options...)
		if err != nil {
			return err
		}
		closeOnce := sync.OnceFunc(cl.Close)
		defer closeOnce()
		defer context.AfterFunc(l.ctx, closeOnce)() // Only closing the client interrupts a produce in flight.
		for err == nil && l.rest() {
			err = step(cl)
		}
		return err
	}
	l.group.Go(func() {
		for err := run(); l.rest(); err = run() {
			l.t.Logf("a client begins anew: %v", err)
		}
	})
}

// rest sleeps for 50 ms and reports whether the load should continue.
func (l *load) rest() bool {
	select {
	case <-l.ctx.Done():
	case <-time.After(50 * time.Millisecond):
	}
	return l.ctx.Err() == nil
}

func (l *load) kill() {
	l.cancel()
	l.group.Wait()
}

// draw returns random records for one partition of each topic.
func draw(rng *rand.Rand, topics ...string) (records []*kgo.Record) {
	for _, topic := range topics {
		partition := rng.Int32N(partitions)
		for range 1 + rng.IntN(20) {
			r := &kgo.Record{Topic: topic, Partition: partition, Key: fmt.Append(nil, "key-", rng.IntN(100)), Timestamp: time.Now()}
			if rng.IntN(10) > 0 {
				r.Value = fmt.Append(nil, rng.Uint64(), strings.Repeat(" and so on", rng.IntN(40)))
			}
			records = append(records, r)
		}
	}
	return records
}

func (l *load) write(cl *kgo.Client, rng *rand.Rand) error {
	records := draw(rng, drill.Plain, drill.Trimmed, drill.Compacted)
	l.Send(records, false)
	if err := cl.ProduceSync(l.ctx, records...).FirstErr(); err != nil {
		return err
	}
	l.Commit(records, time.Now())
	l.writes.Add(1)
	return nil
}

// transact writes one transaction and keeps it open for a while, so that restore points encounter open
// transactions.
func (l *load) transact(cl *kgo.Client, rng *rand.Rand) error {
	records, aborts := draw(rng, drill.Transactional, drill.Compacted), rng.IntN(3) == 0
	l.Send(records, aborts)
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	if err := cl.ProduceSync(l.ctx, records...).FirstErr(); err != nil {
		return err
	}
	l.rest()
	if err := cl.EndTransaction(l.ctx, kgo.TransactionEndTry(!aborts)); err != nil {
		return err
	}
	if aborts {
		l.aborts.Add(1)
		return nil
	}
	l.Commit(records, time.Now())
	l.commits.Add(1)
	return nil
}

// trim deletes the older half of a partition.
func (l *load) trim(cl *kgo.Client) error {
	p, starts := sites.Partition{Topic: drill.Trimmed, Partition: int32(l.trims.Load() % partitions)}, kadm.Offsets{}
	start := l.End(p) / 2
	starts.AddOffset(p.Topic, p.Partition, start, -1)
	l.Trim(p, start, time.Now())
	answers, err := kadm.NewClient(cl).DeleteRecords(l.ctx, starts)
	if err := errors.Join(err, answers.Error()); err != nil {
		return err
	}
	l.trims.Add(1)
	time.Sleep(200 * time.Millisecond)
	return nil
}

// advance commits the group's offsets at half of each partition, so that the group has records to read after the
// restore.
func (l *load) advance(cl *kgo.Client) error {
	offsets := kadm.Offsets{}
	for i := range int32(partitions) {
		offsets.AddOffset(drill.Plain, i, l.End(sites.Partition{Topic: drill.Plain, Partition: i})/2, -1)
	}
	if err := kadm.NewClient(cl).CommitAllOffsets(l.ctx, group, offsets); err != nil {
		return err
	}
	offsets.Each(func(o kadm.Offset) {
		l.CommitOffset(sites.Partition{Topic: o.Topic, Partition: o.Partition}, o.At, time.Now())
	})
	l.advances.Add(1)
	return nil
}

// goesOn waits until every client loop has completed some more steps.
func (l *load) goesOn() {
	l.t.Helper()
	goals := map[*atomic.Int64]int64{&l.writes: 20, &l.commits: 6, &l.aborts: 2, &l.trims: 2, &l.advances: 2}
	for count := range goals {
		goals[count] += count.Load()
	}
	sites.Await(l.t, "the load goes on", func() error {
		for count, goal := range goals {
			if count.Load() < goal {
				return fmt.Errorf("%d writes, %d commits, %d aborts, %d trims, %d commits of the group",
					l.writes.Load(), l.commits.Load(), l.aborts.Load(), l.trims.Load(), l.advances.Load())
			}
		}
		return nil
	})
}
