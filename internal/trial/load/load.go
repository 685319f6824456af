package load

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
)

// Plan is the load that the flags ask for.
type Plan struct {
	WarmUp, Duration, Wait time.Duration
	Rate                   int // 0: no limit
	Producers, Pending     int
	Size, Batch            int
	Linger                 time.Duration
	Acks, Compression      string
	Codec                  kgo.CompressionCodec
	Idempotent, EndToEnd   bool
}

const (
	// The records that wait take bufferEach in a producer, as in the Java client, and bufferAll in all of them.
	bufferEach = 32 << 20
	bufferAll  = 256 << 20
	// recordOverhead is about what a waiting record takes beside its value.
	recordOverhead = 256
	// batchOverhead is more than the headers of a batch and of its only record take.
	batchOverhead = 128
	// grace is how long after the end a record is still sent that was due before it.
	grace = time.Second
	// LookEvery is how often the end of a run looks for the last answers.
	LookEvery = 5 * time.Millisecond
)

// Window is how many records of a producer may wait.
func (p Plan) Window() int {
	if p.Pending > 0 {
		return p.Pending
	}
	return max(1, min(bufferEach, bufferAll/p.Producers)/(p.Size+recordOverhead))
}

// options are those of the Java producer, which also keeps five requests in flight and changes the partition after each batch.
func (p Plan) options(topic string) []kgo.Opt {
	list := []kgo.Opt{
		kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(p.Linger), kgo.ProducerBatchCompression(p.Codec),
		kgo.ProducerBatchMaxBytes(int32(max(p.Batch, p.Size+batchOverhead))),
		kgo.RecordPartitioner(kgo.UniformBytesPartitioner(p.Batch, true, false, nil)),
		kgo.MaxBufferedRecords(math.MaxInt32), // the window is the bound
	}
	if p.Acks == "1" {
		list = append(list, kgo.RequiredAcks(kgo.LeaderAck()))
	}
	if !p.Idempotent {
		list = append(list, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5))
	}
	return list
}

// load is the clients of a run.
type load struct {
	Plan
	clock clock.Clock
	run   uint64 // tells its records from all others
	Tally *Tally

	clients          []*kgo.Client
	senders, readers sync.WaitGroup
	stopSending      context.CancelFunc
}

// StartLoad writes until stop.
func StartLoad(ctx context.Context, p Plan, c clock.Clock, reach []kgo.Opt, t Topic) (*load, error) {
	l := &load{Plan: p, clock: c, run: rand.Uint64()}
	options := slices.Repeat([][]kgo.Opt{p.options(t.Name)}, p.Producers)
	if p.EndToEnd {
		options = append(options, consumerOptions(t.Name, t.Ends))
	}
	for _, own := range options {
		cl, err := kgo.NewClient(slices.Concat(reach, own)...)
		if err != nil {
			l.close()
			return nil, err
		}
		l.clients = append(l.clients, cl)
	}
	l.Tally = newTally(p, c)
	ctx, l.stopSending = context.WithCancel(ctx)
	for i, cl := range l.clients[:p.Producers] {
		// With its own context, a record would fail when the sending ends.
		send := func(r *kgo.Record, answered func(*kgo.Record, error)) { cl.Produce(context.Background(), r, answered) }
		l.senders.Go(func() { newProducer(l, send).write(ctx, int64(i)) })
	}
	if p.EndToEnd {
		l.readers.Go(func() { l.read(l.clients[p.Producers]) })
	}
	return l, nil
}

// Stop ends the measurement now, unless it is over, and waits for the last answers until ctx ends or the patience does.
func (l *load) Stop(ctx context.Context) {
	l.Tally.finish()
	late := l.clock.AfterFunc(grace, l.stopSending)
	l.senders.Wait()
	late.Stop()
	l.stopSending()
	ctx, cancel := clock.Within(ctx, l.clock, l.Wait)
	defer cancel()
	for !l.Tally.isSettled() && clock.Wait(ctx, l.clock, LookEvery, nil) {
	}
	l.Tally.close()
	l.close()
	l.readers.Wait()
}

// close closes the clients side by side: each may wait a second for a broker that is silent.
func (l *load) close() {
	var closing sync.WaitGroup
	for _, cl := range l.clients {
		closing.Go(cl.Close)
	}
	closing.Wait()
}

// Topic is what a load writes to.
type Topic struct {
	Name string
	Ends map[int32]int64 // of each partition, before the run
}
