package bench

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

// plan is the load that the flags ask for.
type plan struct {
	warmUp, duration, wait time.Duration
	rate                   int // 0: no limit
	producers, pending     int
	size, batch            int
	linger                 time.Duration
	acks, compression      string
	codec                  kgo.CompressionCodec
	idempotent, endToEnd   bool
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
	// lookEvery is how often the end of a run looks for the last answers.
	lookEvery = 5 * time.Millisecond
)

// window is how many records of a producer may wait.
func (p plan) window() int {
	if p.pending > 0 {
		return p.pending
	}
	return max(1, min(bufferEach, bufferAll/p.producers)/(p.size+recordOverhead))
}

// options are those of the Java producer, which also keeps five requests in flight and changes the partition after each batch.
func (p plan) options(topic string) []kgo.Opt {
	list := []kgo.Opt{
		kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(p.linger), kgo.ProducerBatchCompression(p.codec),
		kgo.ProducerBatchMaxBytes(int32(max(p.batch, p.size+batchOverhead))),
		kgo.RecordPartitioner(kgo.UniformBytesPartitioner(p.batch, true, false, nil)),
		kgo.MaxBufferedRecords(math.MaxInt32), // the window is the bound
	}
	if p.acks == "1" {
		list = append(list, kgo.RequiredAcks(kgo.LeaderAck()))
	}
	if !p.idempotent {
		list = append(list, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5))
	}
	return list
}

// load is the clients of a run.
type load struct {
	plan
	clock clock.Clock
	run   uint64 // tells its records from all others
	tally *tally

	clients          []*kgo.Client
	senders, readers sync.WaitGroup
	stopSending      context.CancelFunc
}

// startLoad writes until stop.
func startLoad(ctx context.Context, p plan, c clock.Clock, reach []kgo.Opt, t *topic) (*load, error) {
	l := &load{plan: p, clock: c, run: rand.Uint64()}
	options := slices.Repeat([][]kgo.Opt{p.options(t.name)}, p.producers)
	if p.endToEnd {
		options = append(options, consumerOptions(t.name, t.ends))
	}
	for _, own := range options {
		cl, err := kgo.NewClient(slices.Concat(reach, own)...)
		if err != nil {
			l.close()
			return nil, err
		}
		l.clients = append(l.clients, cl)
	}
	l.tally = newTally(p, c)
	ctx, l.stopSending = context.WithCancel(ctx)
	for i, cl := range l.clients[:p.producers] {
		// With its own context, a record would fail when the sending ends.
		send := func(r *kgo.Record, answered func(*kgo.Record, error)) { cl.Produce(context.Background(), r, answered) }
		l.senders.Go(func() { newProducer(l, send).write(ctx, int64(i)) })
	}
	if p.endToEnd {
		l.readers.Go(func() { l.read(l.clients[p.producers]) })
	}
	return l, nil
}

// stop ends the measurement now, unless it is over, and waits for the last answers until ctx ends or the patience does.
func (l *load) stop(ctx context.Context) {
	l.tally.finish()
	late := l.clock.AfterFunc(grace, l.stopSending)
	l.senders.Wait()
	late.Stop()
	l.stopSending()
	ctx, cancel := clock.Within(ctx, l.clock, l.wait)
	defer cancel()
	for !l.tally.isSettled() && clock.Wait(ctx, l.clock, lookEvery, nil) {
	}
	l.tally.close()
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
