package verifier

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/units"
	"holdfast/internal/trial/ackfile"
	"holdfast/internal/trial/history"
)

// Load describes the records that a verification run writes.
type Load struct {
	Run   string // Run is an ID that distinguishes this run's records from all others.
	Topic string // Topic must already exist.
	// Partitions is the minimum partition count to wait for. Brokers may take a moment to learn of new partitions.
	Partitions int
	AcksOne    bool  // AcksOne selects acks=1 instead of acks=all.
	Idempotent bool  // Idempotent requires acks=all.
	Rate       int   // Rate is in records per second, across all partitions.
	Size       int   // Size is the value size in bytes, at least history.ValueSizeMin.
	BatchBytes int64 // BatchBytes is the topic's max.message.bytes, or 0 if unknown.
}

const (
	// syncEvery is how often buffered acknowledgements are written to the file and fsynced.
	syncEvery = 100 * time.Millisecond
	// Each partition has at most windowMax unacknowledged records. The values of all unacknowledged records
	// together take at most windowBytes bytes, but every partition may have at least one record.
	windowMax   = 4096
	windowBytes = 32 << 20
	// batchBytesMin is the lowest batch size limit that franz-go accepts, and batchBytesMax is its default limit.
	batchBytesMin = 512
	batchBytesMax = 1_000_012
)

// producerState holds the state that exists only in a run that writes records.
type producerState struct {
	Load
	producer *kgo.Client
	file     *ackfile.Writer
	window   int

	sendCtx     context.Context // sendCtx is cancelled when sending stops. Its cause says why, if the run stopped by itself.
	stopSending context.CancelCauseFunc
	sender      sync.WaitGroup
	stopOthers  context.CancelFunc
	others      sync.WaitGroup

	// Verifier.mu guards the fields below.
	stopped bool // stopped is true once produce responses are ignored.
	refused int64
	refusal error // refusal is the most recent produce error.
}

// Start waits until every partition has a leader, writes the file's header, and starts producing in the background
// until Stop is called. ctx limits only the startup.
func Start(ctx context.Context, o Options, load Load, file ackfile.File) (_ *Verifier, err error) {
	t, err := openTopic(o, load.Topic, identity{})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			t.client.Close()
		}
	}()
	h, err := awaitHeader(ctx, o, t, load)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", load.Topic, err)
	}
	t.id = identity{cluster: h.ClusterID, topic: h.TopicID}
	s := &producerState{Load: load, window: max(1, min(windowMax, windowBytes/load.Size/len(h.Starts)))}
	if s.file, err = ackfile.NewWriter(file, h); err != nil {
		return nil, err
	}
	if s.producer, err = kgo.NewClient(slices.Concat(o.Client, s.options(len(h.Starts)))...); err != nil {
		return nil, err
	}
	w := newVerifier(o, t, h)
	w.writer = s
	w.begin(context.WithoutCancel(ctx))
	return w, nil
}

func awaitHeader(ctx context.Context, o Options, t *topic, load Load) (ackfile.Header, error) {
	for began := o.Clock.Now(); ; {
		h, err := fetchHeader(ctx, t, load)
		h.Began = o.Clock.Now().UTC()
		if err == nil || isFinal(err) || o.Clock.Since(began) > o.Timeout || !sleep(ctx, o.Clock, retryDelay) {
			return h, err
		}
	}
}

func fetchHeader(ctx context.Context, t *topic, load Load) (ackfile.Header, error) {
	about, is, err := t.describe(ctx, t.client)
	h := ackfile.Header{Run: load.Run, ClusterID: is.cluster, Topic: t.name, TopicID: is.topic, Acks: "all", Idempotent: load.Idempotent}
	if load.AcksOne {
		h.Acks = "1"
	}
	if err != nil {
		return h, err
	}
	if len(about.Partitions) < load.Partitions {
		return h, fmt.Errorf("a broker knows %d of its %s", len(about.Partitions), units.Plural(load.Partitions, "partition"))
	}
	h.Starts = make([]int64, len(about.Partitions))
	for _, p := range about.Partitions {
		if p.Leader < 0 || p.Partition < 0 || int(p.Partition) >= len(h.Starts) {
			return h, fmt.Errorf("partition %d: %w", p.Partition, errNoLeader)
		}
		if h.Starts[p.Partition], err = t.offset(ctx, &partitionLocation{MetadataResponseTopicPartition: p}, logEnd); err != nil {
			return h, fmt.Errorf("partition %d: %w", p.Partition, err)
		}
	}
	return h, nil
}

// options returns the client options for a producer that retries forever and resumes quickly after an outage.
func (s *producerState) options(partitions int) []kgo.Opt {
	const never = 100 * 365 * 24 * time.Hour
	list := []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		// The buffer is larger than all partitions' windows together, so Produce never blocks.
		kgo.MaxBufferedRecords(2 * s.window * partitions),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryDelay }), kgo.MetadataMinAge(retryDelay),
		kgo.UnknownTopicRetries(-1), kgo.ConsiderMissingTopicDeletedAfter(never), kgo.AlwaysRetryEOF(),
	}
	// Limit the batch size, or the records that accumulate during a fault would be rejected as one oversized batch.
	if s.BatchBytes > 0 {
		list = append(list, kgo.ProducerBatchMaxBytes(int32(min(max(s.BatchBytes, batchBytesMin), batchBytesMax))))
	}
	if s.AcksOne {
		list = append(list, kgo.RequiredAcks(kgo.LeaderAck()))
	}
	if !s.Idempotent { // Without idempotence, a retry could reorder records if several requests were in flight.
		list = append(list, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1))
	}
	return list
}

// begin starts the goroutines that send records, sync the file and tail each partition. Stop ends them.
func (w *Verifier) begin(ctx context.Context) {
	s := w.writer
	s.sendCtx, s.stopSending = context.WithCancelCause(ctx)
	s.sender.Go(func() { w.pace(ctx) })
	others, stop := context.WithCancel(ctx)
	s.stopOthers = stop
	s.others.Go(func() { w.syncLoop(others) })
	for _, l := range w.partitions {
		s.others.Go(func() { w.tail(others, l) })
	}
}

// Halted returns a channel that is closed when the run cannot continue writing, or when Stop is called. Stop
// returns the reason for a halt.
func (w *Verifier) Halted() <-chan struct{} { return w.writer.sendCtx.Done() }

// pace sends records to the partitions round-robin at the configured rate.
func (w *Verifier) pace(ctx context.Context) {
	s := w.writer
	began, turn := w.o.Clock.Now(), int64(0)
	for sleep(s.sendCtx, w.o.Clock, max(time.Millisecond, time.Second/time.Duration(s.Rate))) {
		due := int64(w.o.Clock.Since(began).Seconds() * float64(s.Rate))
		turn = max(turn, due-int64(s.Rate)) // After the process was suspended, catch up on at most one second of records.
		for ; turn < due; turn++ {
			w.send(ctx, w.partitions[turn%int64(len(w.partitions))])
		}
	}
}

// send produces the partition's next record, unless too many of its records are unacknowledged. It never blocks, so
// the other partitions keep going.
func (w *Verifier) send(ctx context.Context, l *partitionState) {
	v, ok := w.admit(l)
	if !ok {
		return
	}
	// Every key in a partition is unique, so that compaction has nothing to remove.
	r := &kgo.Record{Topic: l.tp.Topic, Partition: l.partition(), Value: make([]byte, w.writer.Size),
		Key: strconv.AppendUint(slices.Clip(w.prefix), uint64(v.Counter), 10)}
	v.Encode(r.Value)
	w.writer.producer.Produce(ctx, r, func(r *kgo.Record, err error) { w.onProduced(l, v, r.Offset, err) })
}

func (w *Verifier) admit(l *partitionState) (history.Value, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.sent == math.MaxUint32 {
		w.writer.stopSending(fmt.Errorf("partition %d has had %d records, the most of one run", l.partition(), l.sent))
		return history.Value{}, false
	}
	if l.waiting >= w.writer.window {
		return history.Value{}, false
	}
	l.waiting++
	if l.waitingSince.IsZero() {
		l.waitingSince = w.o.Clock.Now()
	}
	return w.invokeLocked(l), true
}

func (w *Verifier) onProduced(l *partitionState, v history.Value, offset int64, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, now := w.writer, w.o.Clock.Now()
	if s.stopped {
		return
	}
	l.waiting--
	if err != nil { // An earlier attempt may have been stored, so the record's outcome stays unknown.
		s.refused++
		s.refusal = err
		if w.checker.Live().Acknowledged == 0 {
			s.stopSending(fmt.Errorf("the cluster refuses the first record: %w", err))
		}
		return
	}
	offset = max(offset, ackfile.NoOffset)
	w.ackLocked(l, v, offset)
	s.file.Ack(l.partition(), v.Counter, offset, now)
	w.endPauseLocked(l, now)
	if l.waiting > 0 {
		l.waitingSince = now
	}
	// The log was truncated below the tail reader's position, so rewind the reader.
	if offset != ackfile.NoOffset && offset < l.next && !w.checker.Seen(v) {
		l.next, l.reader = offset, w.newReaderLocked()
	}
}

func (w *Verifier) endPauseLocked(l *partitionState, now time.Time) {
	if pause := now.Sub(l.waitingSince).Truncate(time.Millisecond); !l.waitingSince.IsZero() && pause > w.longest.Length {
		w.longest = ackfile.Pause{Partition: l.partition(), Length: pause, Ended: now}
		w.writer.file.Paused(w.longest)
	}
	l.waitingSince = time.Time{}
}

// syncLoop periodically syncs the acknowledgement file. It stops the writing if a sync fails or the history exceeds
// half of historyMax.
func (w *Verifier) syncLoop(ctx context.Context) {
	for sleep(ctx, w.o.Clock, syncEvery) {
		if err := w.writer.file.Sync(); err != nil {
			w.writer.stopSending(err)
		}
		w.mu.Lock()
		size := w.checker.Bytes()
		w.mu.Unlock()
		if size > historyMax/2 {
			w.writer.stopSending(errTooLong)
		}
	}
}

// Stop stops sending, waits for outstanding responses, and completes the acknowledgement file. It waits at most for
// Options.Timeout, or until ctx ends. The error says why the run halted or the file is incomplete, and Check
// reports it too.
func (w *Verifier) Stop(ctx context.Context) error {
	s := w.writer
	s.stopSending(nil)
	s.sender.Wait()
	ctx, cancel := context.WithTimeout(ctx, w.o.Timeout)
	defer cancel()
	_ = s.producer.Flush(ctx) // Records that remain without a response are counted below.
	s.stopOthers()
	s.others.Wait()
	w.stopCounting()
	s.producer.Close()
	err := s.file.End(w.o.Clock.Now())
	if halt := context.Cause(s.sendCtx); !errors.Is(halt, context.Canceled) && !errors.Is(halt, err) {
		err = errors.Join(halt, err)
	}
	if err != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.unverified = append(w.unverified, fmt.Sprintf("the run did not end as planned: %v", err))
	}
	return err
}

// stopCounting makes the run ignore further produce responses, and adds notes about unanswered and refused records.
func (w *Verifier) stopCounting() {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.writer
	s.stopped = true
	unanswered := 0
	for _, l := range w.partitions {
		unanswered += l.waiting
		w.endPauseLocked(l, w.o.Clock.Now())
	}
	if unanswered > 0 {
		w.notes = append(w.notes, fmt.Sprintf("%s may be stored or not",
			units.PluralAs(unanswered, "record got no answer: it", "records got no answer: they")))
	}
	if s.refused > 0 {
		w.notes = append(w.notes,
			fmt.Sprintf("%s refused, the last with: %v", units.PluralAs(s.refused, "record was", "records were"), s.refusal))
	}
}
