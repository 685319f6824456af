package compact

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/trial/history"
	"holdfast/tests/harness/rig"
)

// WriterProfile describes the write pattern of one producer.
type WriterProfile struct {
	Codec kgo.CompressionCodec
	Keys  int           // Keys is the number of keys in use at a time in each partition.
	Size  int32         // Size is the largest value size. The smallest value is half as large.
	Burst int           // Burst is the number of records sent together to one partition.
	Pace  time.Duration // Pace is the pause between two bursts.
	// Keep is the percentage of keys that still have a value when the producer stops using them. The other keys are
	// deleted.
	Keep int
}

// On average, one write in writesPerKey is the last write to its key. Of the other writes, one in deleteOneIn is a
// tombstone.
const (
	writesPerKey = 8
	deleteOneIn  = 10
)

// Load is a set of running producers, with a ledger of their writes for each partition.
type Load struct {
	Ledgers    map[kafka.TopicPartition]*Ledger
	partitions []kafka.TopicPartition
	addr       string
	ctx        context.Context
	cancel     context.CancelFunc
	group      sync.WaitGroup
	keys       atomic.Int32
	sent, acks atomic.Int64

	mu      sync.Mutex
	allowed int64 // The producers wait once they have sent `allowed` records in total.
	ahead   int64
	verdict Verdict
	reads   int
}

// StartLoad starts one producer for each profile, which writes to all partitions of the topics. The producers stop
// when the test ends.
func StartLoad(tb testing.TB, addr string, seed uint64, topics []rig.Topic, habits ...WriterProfile) *Load {
	l := &Load{Ledgers: map[kafka.TopicPartition]*Ledger{}, addr: addr, allowed: endless, ahead: endless}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	for _, t := range topics {
		for p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: kafka.PartitionIndex(p)}
			l.partitions, l.Ledgers[tp] = append(l.partitions, tp), &Ledger{}
		}
	}
	for i, h := range habits {
		cl := rig.NewClient(tb, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(h.Codec),
			kgo.ProducerLinger(0), kgo.MaxBufferedRecords(max(200, 8*h.Burst)), kgo.ProduceRequestTimeout(2*time.Second),
			kgo.ProducerBatchMaxBytes(max(16<<10, 2*h.Size)))
		l.group.Go(func() { l.write(cl, h, rand.New(rand.NewPCG(seed, uint64(i)))) })
	}
	tb.Cleanup(l.Stop)
	return l
}

// Stop stops the producers and consumers, and waits for them to exit.
func (l *Load) Stop() {
	l.cancel()
	l.group.Wait()
}

func (l *Load) write(cl *kgo.Client, h WriterProfile, rng *rand.Rand) {
	inUse := make([][]int32, len(l.partitions))
	for p := range inUse {
		for range h.Keys {
			inUse[p] = append(inUse[p], l.keys.Add(1))
		}
	}
	for ; l.ctx.Err() == nil; time.Sleep(h.Pace) {
		if !l.maySend(h.Burst) {
			continue
		}
		p := rng.IntN(len(inUse))
		for range h.Burst {
			slot := &inUse[p][rng.IntN(h.Keys)]
			key, size, deletes := *slot, h.Size-rng.Int32N(h.Size/2), rng.IntN(deleteOneIn) == 0
			if rng.IntN(writesPerKey) == 0 {
				*slot, deletes = l.keys.Add(1), rng.IntN(100) >= h.Keep
			}
			if deletes {
				size = 0
			}
			l.send(cl, l.partitions[p], key, size)
		}
	}
}

const endless = 1 << 60

// LimitAhead makes the producers wait once they have sent `records` more records than the method Load.Go has
// requested. Without this limit, a slow machine would build longer logs and become slower still.
func (l *Load) LimitAhead(records int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ahead, l.allowed = records, l.sent.Load()+records
}

// maySend reports whether the producers may send more records. If so, it counts n records as sent.
func (l *Load) maySend(n int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	may := l.sent.Load() < l.allowed
	if may {
		l.sent.Add(int64(n))
	}
	return may
}

func (l *Load) send(cl *kgo.Client, tp kafka.TopicPartition, key, size int32) {
	r, number := l.Ledgers[tp].Send(key, size, time.Now())
	r.Topic, r.Partition = tp.Topic, int32(tp.Partition)
	cl.Produce(l.ctx, r, func(r *kgo.Record, err error) {
		switch {
		case err == nil && r.Offset >= 0:
			l.Ledgers[tp].Acknowledge(number, r.Offset)
			l.acks.Add(1)
		case l.ctx.Err() == nil:
			l.reportAnomaly(Refused, "a write to %s is answered with offset %d and error %v", tp, r.Offset, err)
		}
	})
}

// Refused is the anomaly in which a client receives a non-retriable error.
const Refused history.Kind = "refused"

func (l *Load) reportAnomaly(kind history.Kind, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.verdict.note(kind, format, args...)
}

// Acks returns the number of acknowledged writes.
func (l *Load) Acks() int64 { return l.acks.Load() }

// Seen returns the anomalies that the clients have observed, and the number of times that a partition was read to
// its end.
func (l *Load) Seen() (v Verdict, reads int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v.Add("", l.verdict)
	return v, l.reads
}

// Go resumes the producers, and waits up to `limit` until `more` further writes are acknowledged.
func (l *Load) Go(more int64, limit time.Duration) error {
	l.mu.Lock()
	l.allowed = l.sent.Load() + more + l.ahead
	l.mu.Unlock()
	want := l.Acks() + more
	return l.await(limit, func() bool { return l.Acks() >= want })
}

// Pause stops the producers from sending, and waits up to `limit` until every write is acknowledged.
func (l *Load) Pause(limit time.Duration) error {
	l.mu.Lock()
	l.allowed = 0
	l.mu.Unlock()
	return l.await(limit, func() bool { return l.Acks() == l.sent.Load() })
}

func (l *Load) await(limit time.Duration, done func() bool) error {
	for deadline := time.Now().Add(limit); !done(); time.Sleep(5 * time.Millisecond) {
		if v, _ := l.Seen(); v.Counts[Refused] > 0 || time.Now().After(deadline) {
			return fmt.Errorf("within %v, %d of %d writes are acknowledged %v", limit, l.Acks(), l.sent.Load(), v.Examples)
		}
	}
	return nil
}

// KeepReading starts a consumer that reads each partition in turn from start to end, pausing between partitions.
// Its fetches are small, so that compaction replaces segments during a read.
func (l *Load) KeepReading(pause time.Duration) {
	l.group.Go(func() {
		for i := 0; l.ctx.Err() == nil; i++ {
			// The error is ignored because brokers may be down. Seen reports any anomalies.
			_ = l.Read(l.partitions[i%len(l.partitions)], 5*time.Second)
			time.Sleep(pause)
		}
	})
}

// Read consumes a partition from offset 0 to its current end, like a client that builds a table. An error means
// that the end was not reached. Seen reports any anomalies in the records.
func (l *Load) Read(tp kafka.TopicPartition, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(l.ctx, limit)
	defer cancel()
	cl, err := kgo.NewClient(rig.Options(l.addr, kgo.FetchMaxPartitionBytes(16<<10), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.WithContext(ctx),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tp.Topic: {int32(tp.Partition): kgo.NewOffset().At(0)}}))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	end, err := endOf(ctx, cl, tp)
	if err != nil {
		return err
	}
	var read []record.Record
	for next := int64(0); next < end; {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return fmt.Errorf("read %s: at offset %d of %d after %v", tp, next, end, limit)
		}
		if err := fetches.Err(); err != nil {
			if isWrongAnswer(err) {
				l.reportAnomaly(Refused, "a read of %s at offset %d: %v", tp, next, err)
			}
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) { read, next = append(read, fromClient(r)), r.Offset+1 })
	}
	v := l.Ledgers[tp].JudgeRead(read, end)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.verdict.Add(fmt.Sprintf("a reader of %s: ", tp), v)
	l.reads++
	return nil
}

// isWrongAnswer reports whether a fetch error would make a consumer reset its offset or stop. Errors that only mean
// that a broker is down do not count.
func isWrongAnswer(err error) bool {
	var lost *kgo.ErrDataLoss
	return errors.As(err, &lost) || errors.Is(err, kerr.OffsetOutOfRange) || errors.Is(err, kerr.CorruptMessage)
}

func endOf(ctx context.Context, cl *kgo.Client, tp kafka.TopicPartition) (int64, error) {
	for ; ; time.Sleep(20 * time.Millisecond) {
		ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, tp.Topic)
		if end, ok := ends.Lookup(tp.Topic, int32(tp.Partition)); ok && end.Err == nil {
			return end.Offset, nil
		}
		if ctx.Err() != nil {
			return 0, fmt.Errorf("find the end of %s: %w", tp, errors.Join(ctx.Err(), err, ends.Error()))
		}
	}
}

func fromClient(r *kgo.Record) record.Record {
	out := record.Record{Offset: kafka.Offset(r.Offset), Timestamp: kafka.Timestamp(r.Timestamp.UnixMilli()), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, record.KeyValue{Key: h.Key, Value: h.Value})
	}
	return out
}
