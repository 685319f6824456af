//go:build rig

package tiering_test

import (
	"context"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

const valueBytes = 8000

// text is random and printable. Every value is a part of it, so the ledger need not keep the values.
var text = func() []byte {
	random := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // Read never fails.
	return hex.AppendEncode(nil, random)
}()

func valueOf(key []byte) []byte {
	return text[int(crc32.ChecksumIEEE(key))%(len(text)-valueBytes):][:valueBytes]
}

// send registers records in the ledger without their values, and then produces them.
func (s *stage) send(ctx context.Context, cl *kgo.Client, records []*kgo.Record, toBeAborted bool) error {
	s.ledger.Send(records, toBeAborted)
	for _, r := range records {
		r.Value = valueOf(r.Key)
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}

// load is a plain and a transactional producer. After an error, a producer continues with a new client.
type load struct {
	*stage
	ctx      context.Context
	cancel   context.CancelFunc
	group    sync.WaitGroup
	stopping atomic.Bool

	bytes, commits, aborts atomic.Int64 // bytes counts the values of committed records.
}

func (s *stage) startLoad() *load {
	l := &load{stage: s}
	l.ctx, l.cancel = context.WithCancel(s.t.Context())
	s.t.Cleanup(l.kill)
	l.repeat(l.write)
	l.repeat(l.transact, kgo.TransactionalID("load"), kgo.TransactionTimeout(10*time.Second))
	return l
}

func (l *load) repeat(step func(*kgo.Client, *rand.Rand) error, options ...kgo.Opt) {
	rng := rand.New(rand.NewPCG(l.rng.Uint64(), 0))
	options = rig.Options(l.brokers.Addr(), append(options, kgo.WithContext(l.ctx), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))...)
	run := func() error {
		cl, err := kgo.NewClient(options...)
		if err != nil {
			return err
		}
		closeOnce := sync.OnceFunc(cl.Close)
		defer closeOnce()
		defer context.AfterFunc(l.ctx, closeOnce)() // Only closing the client interrupts a produce in flight.
		for err == nil && !l.stopping.Load() {
			err = step(cl, rng)
		}
		return err
	}
	l.group.Go(func() {
		for err := run(); !l.stopping.Load(); err = run() {
			l.t.Logf("a producer continues with a new client: %v", err)
			time.Sleep(100 * time.Millisecond)
		}
	})
}

// draw returns records for random partitions. Their timestamps do not rise with their offsets.
func draw(rng *rand.Rand) (records []*kgo.Record) {
	for range 1 + rng.IntN(60) {
		records = append(records, &kgo.Record{Topic: topic, Partition: rng.Int32N(partitions), Key: fmt.Append(nil, rng.Uint64()),
			Timestamp: time.Now().Add(-time.Duration(rng.IntN(500)) * time.Millisecond)})
	}
	return records
}

func (l *load) commit(records []*kgo.Record) {
	l.ledger.Commit(records, time.Now())
	l.bytes.Add(int64(len(records)) * valueBytes)
}

func (l *load) write(cl *kgo.Client, rng *rand.Rand) error {
	records := draw(rng)
	if err := l.send(l.ctx, cl, records, false); err != nil {
		return err
	}
	l.commit(records)
	return nil
}

func (l *load) transact(cl *kgo.Client, rng *rand.Rand) error {
	records, aborts := draw(rng), rng.IntN(3) == 0
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	if err := l.send(l.ctx, cl, records, aborts); err != nil {
		return err
	}
	if err := cl.EndTransaction(l.ctx, kgo.TransactionEndTry(!aborts)); err != nil {
		return err
	}
	if aborts {
		l.aborts.Add(1)
		return nil
	}
	l.commit(records)
	l.commits.Add(1)
	return nil
}

// await waits until the producers have committed `bytes` in all, and have committed and aborted transactions.
func (l *load) await(bytes int64) {
	l.t.Helper()
	sites.Await(l.t, fmt.Sprint(bytes>>20, " MiB are written"), func() error {
		if l.bytes.Load() < bytes || l.commits.Load() == 0 || l.aborts.Load() == 0 {
			return fmt.Errorf("%d MiB, %d commits, %d aborts", l.bytes.Load()>>20, l.commits.Load(), l.aborts.Load())
		}
		return nil
	})
}

// stop lets the producers finish their writes and transactions.
func (l *load) stop() {
	l.stopping.Store(true)
	defer time.AfterFunc(time.Minute, l.cancel).Stop()
	l.group.Wait()
}

func (l *load) kill() {
	l.stopping.Store(true)
	l.cancel()
	l.group.Wait()
}
