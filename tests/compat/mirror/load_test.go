//go:build rig

package mirror_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// These are the topics to which the load writes.
const (
	plain         = "shop.plain"
	stamped       = "shop.stamped" // The broker sets this topic's timestamps and recompresses its batches.
	transactional = "shop.transactional"
	compacted     = "shop.compacted" // written with and without transactions
	partitions    = 3
)

func createTopics(t *testing.T, cl *kgo.Client) {
	for name, configs := range map[string]map[string]string{
		plain: nil, transactional: nil, stamped: {"message.timestamp.type": "LogAppendTime", "compression.type": "lz4"},
		compacted: {"cleanup.policy": "compact", "segment.ms": "3000", "min.cleanable.dirty.ratio": "0.01"},
	} {
		must(t, rig.CreateTopic(within(t), admin(cl), rig.Topic{Name: name, Partitions: partitions, Replicas: rig.DefaultReplicas,
			Configs: configs}))
	}
}

// codecs are ordered by their codec ids in the batch header.
var codecs = []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(),
	kgo.ZstdCompression()}

// crew is a set of concurrent client loops. After an error, a loop restarts with a new client.
type crew struct {
	ctx    context.Context
	cancel context.CancelFunc
	ending atomic.Bool
	group  sync.WaitGroup
}

func newCrew(t *testing.T) *crew {
	c := &crew{}
	c.ctx, c.cancel = context.WithCancel(t.Context())
	t.Cleanup(c.kill)
	return c
}

// repeat starts a client loop that calls step repeatedly, with a pause between calls.
func (c *crew) repeat(t *testing.T, addr string, pause time.Duration, step func(*kgo.Client) error, options ...kgo.Opt) {
	options = rig.Options(addr, append(options, longTimeout, kgo.WithContext(c.ctx), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }), kgo.MetadataMinAge(200*time.Millisecond))...)
	c.restart(t, func() error {
		cl, err := kgo.NewClient(options...)
		if err != nil {
			return err
		}
		defer c.closes(cl)()
		for {
			if err := step(cl); err != nil || c.ending.Load() || !c.rest(pause) {
				return err
			}
		}
	})
}

// restart runs program in a goroutine, again and again until it returns nil or the crew is killed.
func (c *crew) restart(t *testing.T, program func() error) {
	c.group.Go(func() {
		for err := program(); err != nil && c.rest(time.Second); err = program() {
			t.Logf("a client begins anew: %v", err)
		}
	})
}

// closes returns a function that closes the client. The client is also closed when the crew is killed, because
// nothing else interrupts a produce in flight.
func (c *crew) closes(cl *kgo.Client) func() {
	once := sync.OnceFunc(cl.Close)
	context.AfterFunc(c.ctx, once)
	return once
}

// rest sleeps for d, or until the client loops are killed, and reports whether they may continue.
func (c *crew) rest(d time.Duration) bool {
	select {
	case <-c.ctx.Done():
	case <-time.After(d):
	}
	return c.ctx.Err() == nil
}

// finish stops each client loop after one last successful step, so that no transaction stays open.
func (c *crew) finish(t *testing.T) {
	c.ending.Store(true)
	defer context.AfterFunc(within(t), c.cancel)()
	c.group.Wait()
	must(t, c.ctx.Err())
}

func (c *crew) kill() {
	c.cancel()
	c.group.Wait()
}

// load writes to all topics, with one plain and one transactional producer for each codec.
type load struct {
	*crew
	acknowledged, commits, aborts atomic.Int64
}

const abortedValue = "aborted"

func startLoad(t *testing.T, addr string, seed uint64) *load {
	l := &load{crew: newCrew(t)}
	for i, codec := range codecs {
		forPlain, forTransactions := rand.New(rand.NewPCG(seed, uint64(2*i))), rand.New(rand.NewPCG(seed, uint64(2*i+1)))
		l.repeat(t, addr, 150*time.Millisecond, func(cl *kgo.Client) error { return l.write(cl, forPlain) },
			kgo.ProducerBatchCompression(codec))
		l.repeat(t, addr, 250*time.Millisecond, func(cl *kgo.Client) error { return l.transact(cl, forTransactions) },
			kgo.ProducerBatchCompression(codec), kgo.TransactionalID(fmt.Sprint("load-", i)))
	}
	return l
}

func (l *load) write(cl *kgo.Client, rng *rand.Rand) error {
	records := draw(rng, "plain", plain, stamped, compacted)
	if err := cl.ProduceSync(l.ctx, records...).FirstErr(); err != nil {
		return err
	}
	l.acknowledged.Add(int64(len(records)))
	return nil
}

func (l *load) transact(cl *kgo.Client, rng *rand.Rand) error {
	end, value, count := kgo.TryCommit, "committed", &l.commits
	if rng.IntN(3) == 0 {
		end, value, count = kgo.TryAbort, abortedValue, &l.aborts
	}
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	records := draw(rng, value, transactional, compacted)
	if err := cl.ProduceSync(l.ctx, records...).FirstErr(); err != nil {
		return err
	}
	if err := cl.EndTransaction(l.ctx, end); err != nil {
		return err
	}
	if count.Add(1); end == kgo.TryCommit {
		l.acknowledged.Add(int64(len(records)))
	}
	return nil
}

// draw returns random records for one partition of each topic. The values are repetitive, because the client would
// not compress them otherwise.
func draw(rng *rand.Rand, value string, topics ...string) (records []*kgo.Record) {
	for _, topic := range topics {
		partition := rng.Int32N(partitions)
		for range 1 + rng.IntN(20) {
			r := &kgo.Record{Topic: topic, Partition: partition, Key: fmt.Append(nil, "key-", rng.IntN(200)),
				Value:     fmt.Append(nil, value, rng.Uint64(), strings.Repeat(" and so on", rng.IntN(40))),
				Timestamp: time.Now().Add(-time.Duration(rng.IntN(2000)) * time.Millisecond)}
			switch rng.IntN(10) {
			case 0:
				r.Value = nil
			case 1:
				r.Value = []byte{}
			case 2:
				r.Headers = []kgo.RecordHeader{{Key: "twice", Value: fmt.Append(nil, rng.Uint32())}, {Key: "twice"}, {Value: []byte{}}}
			case 3:
				if topic != compacted {
					r.Key = nil
				}
			}
			records = append(records, r)
		}
	}
	return records
}

// goesOn waits until more records, commits and aborts have been acknowledged.
func (l *load) goesOn(t *testing.T) {
	t.Helper()
	records, commits, aborts := l.acknowledged.Load()+3000, l.commits.Load()+10, l.aborts.Load()+5
	sites.Await(t, "the load goes on", func() error {
		if l.acknowledged.Load() < records || l.commits.Load() < commits || l.aborts.Load() < aborts {
			return fmt.Errorf("%d records, %d commits, %d aborts", l.acknowledged.Load(), l.commits.Load(), l.aborts.Load())
		}
		return nil
	})
}
