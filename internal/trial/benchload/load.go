package benchload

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

// Plan describes the load that the command-line flags request.
type Plan struct {
	WarmUp, Duration, Wait time.Duration
	Rate                   int // Rate is in records per second. 0 means unlimited.
	Producers, Pending     int
	Size, Batch            int
	Linger                 time.Duration
	Acks, Compression      string
	Codec                  kgo.CompressionCodec
	Idempotent, EndToEnd   bool
}

const (
	// Unacknowledged records may use bufferEach bytes per producer, as in the Java client, and bufferAll bytes
	// across all producers.
	bufferEach = 32 << 20
	bufferAll  = 256 << 20
	// recordOverhead estimates the memory that an unacknowledged record uses in addition to its value.
	recordOverhead = 256
	// batchOverhead is an upper bound on the header bytes of a batch with a single record.
	batchOverhead = 128
	// grace is how long after the end of the measurement a producer may still send records that were scheduled
	// before the end.
	grace = time.Second
	// PollInterval is how often a finishing run checks whether the last responses have arrived.
	PollInterval = 5 * time.Millisecond
)

// Window returns how many unacknowledged records one producer may have.
func (p Plan) Window() int {
	if p.Pending > 0 {
		return p.Pending
	}
	return max(1, min(bufferEach, bufferAll/p.Producers)/(p.Size+recordOverhead))
}

// options returns client options that imitate the Java producer, which also keeps five requests in flight and
// switches partitions after each batch.
func (p Plan) options(topic string) []kgo.Opt {
	list := []kgo.Opt{
		kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(p.Linger), kgo.ProducerBatchCompression(p.Codec),
		kgo.ProducerBatchMaxBytes(int32(max(p.Batch, p.Size+batchOverhead))),
		kgo.RecordPartitioner(kgo.UniformBytesPartitioner(p.Batch, true, false, nil)),
		kgo.MaxBufferedRecords(math.MaxInt32), // Window limits the buffered records instead.
	}
	if p.Acks == "1" {
		list = append(list, kgo.RequiredAcks(kgo.LeaderAck()))
	}
	if !p.Idempotent {
		list = append(list, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5))
	}
	return list
}

// load is a running benchmark: its clients and their measurements.
type load struct {
	Plan
	clock clock.Clock
	run   uint64 // run is a random ID that distinguishes this run's records from all others.
	Tally *Tally

	clients          []*kgo.Client
	senders, readers sync.WaitGroup
	stopSending      context.CancelFunc
}

// StartLoad starts the producers, and a consumer if the plan measures end-to-end latency. The caller ends the run
// with Stop.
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
		// Do not pass ctx, because records in flight would then fail when sending stops.
		send := func(r *kgo.Record, onResponse func(*kgo.Record, error)) {
			cl.Produce(context.Background(), r, onResponse)
		}
		l.senders.Go(func() { newProducer(l, send).write(ctx, int64(i)) })
	}
	if p.EndToEnd {
		l.readers.Go(func() { l.read(l.clients[p.Producers]) })
	}
	return l, nil
}

// Stop ends the measurement, if it is still running, and closes the clients. It first waits for outstanding
// responses until ctx ends or Plan.Wait has passed.
func (l *load) Stop(ctx context.Context) {
	l.Tally.finish()
	late := l.clock.AfterFunc(grace, l.stopSending)
	l.senders.Wait()
	late.Stop()
	l.stopSending()
	ctx, cancel := clock.Within(ctx, l.clock, l.Wait)
	defer cancel()
	for !l.Tally.isSettled() && clock.Wait(ctx, l.clock, PollInterval, nil) {
	}
	l.Tally.close()
	l.close()
	l.readers.Wait()
}

// close closes the clients concurrently, because each may wait a second for an unresponsive broker.
func (l *load) close() {
	var closing sync.WaitGroup
	for _, cl := range l.clients {
		closing.Go(cl.Close)
	}
	closing.Wait()
}

// Topic describes the topic that a benchmark writes to.
type Topic struct {
	Name string
	Ends map[int32]int64 // Ends holds each partition's end offset before the run.
}
