package witness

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

	"holdfast/internal/trial/ackfile"
	"holdfast/internal/trial/history"
)

// Load is what a run writes.
type Load struct {
	Run        string // tells its records from all others
	Topic      string // exists
	Partitions int    // at least so many; brokers may take a moment to learn of new ones
	AcksOne    bool   // otherwise acks=all
	Idempotent bool   // needs acks=all
	Rate       int    // records a second, over all partitions
	Size       int    // of a value, at least history.ValueSizeMin
	BatchBytes int64  // the topic's max.message.bytes; 0: not known
}

const (
	// syncEvery is how long an acknowledgement waits for its line in the file.
	syncEvery = 100 * time.Millisecond
	// A partition has at most windowMax records without an answer, and all of them together windowBytes.
	windowMax   = 4096
	windowBytes = 32 << 20
	// The client takes no lower limit for a batch than batchBytesMin, and has batchBytesMax by default.
	batchBytesMin = 512
	batchBytesMax = 1_000_012
)

// writing is what only a run has that writes.
type writing struct {
	Load
	producer *kgo.Client
	file     *ackfile.Writer
	window   int

	sending     context.Context // its cause says why the run has ended by itself
	stopSending context.CancelCauseFunc
	sender      sync.WaitGroup
	stopOthers  context.CancelFunc
	others      sync.WaitGroup

	// Under Witness.mu.
	stopped bool // answers no longer count
	refused int64
	refusal error // the latest
}

// Start waits until every partition has a leader, begins the file, and writes until Stop. The context bounds only the start.
func Start(ctx context.Context, o Options, load Load, file ackfile.File) (_ *Witness, err error) {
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
	t.is = identity{cluster: h.ClusterID, topic: h.TopicID}
	s := &writing{Load: load, window: max(1, min(windowMax, windowBytes/load.Size/len(h.Starts)))}
	if s.file, err = ackfile.NewWriter(file, h); err != nil {
		return nil, err
	}
	if s.producer, err = kgo.NewClient(slices.Concat(o.Client, s.options(len(h.Starts)))...); err != nil {
		return nil, err
	}
	w := newWitness(o, t, h)
	w.writer = s
	w.begin(context.WithoutCancel(ctx))
	return w, nil
}

func awaitHeader(ctx context.Context, o Options, t *topic, load Load) (ackfile.Header, error) {
	for began := o.Clock.Now(); ; {
		h, err := askHeader(ctx, t, load)
		h.Began = o.Clock.Now().UTC()
		if err == nil || isFinal(err) || o.Clock.Since(began) > o.Patience || !sleep(ctx, o.Clock, again) {
			return h, err
		}
	}
}

func askHeader(ctx context.Context, t *topic, load Load) (ackfile.Header, error) {
	about, is, err := t.describe(ctx, t.client)
	h := ackfile.Header{Run: load.Run, ClusterID: is.cluster, Topic: t.name, TopicID: is.topic, Acks: "all", Idempotent: load.Idempotent}
	if load.AcksOne {
		h.Acks = "1"
	}
	if err != nil {
		return h, err
	}
	if len(about.Partitions) < load.Partitions {
		return h, fmt.Errorf("a broker knows %d of its %d partitions", len(about.Partitions), load.Partitions)
	}
	h.Starts = make([]int64, len(about.Partitions))
	for _, p := range about.Partitions {
		if p.Leader < 0 || p.Partition < 0 || int(p.Partition) >= len(h.Starts) {
			return h, fmt.Errorf("partition %d: %w", p.Partition, errNoLeader)
		}
		if h.Starts[p.Partition], err = t.offset(ctx, &seat{MetadataResponseTopicPartition: p}, logEnd); err != nil {
			return h, fmt.Errorf("partition %d: %w", p.Partition, err)
		}
	}
	return h, nil
}

// options are those of a producer that never gives up, and soon notices that it may go on.
func (s *writing) options(partitions int) []kgo.Opt {
	const never = 100 * 365 * 24 * time.Hour
	list := []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(2 * s.window * partitions), // more than there are, so that no send waits
		kgo.RetryBackoffFn(func(int) time.Duration { return again }), kgo.MetadataMinAge(again),
		kgo.UnknownTopicRetries(-1), kgo.ConsiderMissingTopicDeletedAfter(never), kgo.AlwaysRetryEOF(),
	}
	if s.BatchBytes > 0 { // the records that gather during a fault would be refused as one large batch
		list = append(list, kgo.ProducerBatchMaxBytes(int32(min(max(s.BatchBytes, batchBytesMin), batchBytesMax))))
	}
	if s.AcksOne {
		list = append(list, kgo.RequiredAcks(kgo.LeaderAck()))
	}
	if !s.Idempotent { // with several requests at a time, a retry would change the order
		list = append(list, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1))
	}
	return list
}

// begin starts the goroutines that Stop ends.
func (w *Witness) begin(ctx context.Context) {
	s := w.writer
	s.sending, s.stopSending = context.WithCancelCause(ctx)
	s.sender.Go(func() { w.pace(ctx) })
	others, stop := context.WithCancel(ctx)
	s.stopOthers = stop
	s.others.Go(func() { w.keepFile(others) })
	for _, l := range w.lanes {
		s.others.Go(func() { w.tail(others, l) })
	}
}

// Halted is closed when the run cannot go on writing. Stop says why.
func (w *Witness) Halted() <-chan struct{} { return w.writer.sending.Done() }

// pace gives each partition its turn, at the rate.
func (w *Witness) pace(ctx context.Context) {
	s := w.writer
	began, turn := w.o.Clock.Now(), int64(0)
	for sleep(s.sending, w.o.Clock, max(time.Millisecond, time.Second/time.Duration(s.Rate))) {
		due := int64(w.o.Clock.Since(began).Seconds() * float64(s.Rate))
		turn = max(turn, due-int64(s.Rate)) // a process that was suspended makes up for one second at most
		for ; turn < due; turn++ {
			w.send(ctx, w.lanes[turn%int64(len(w.lanes))])
		}
	}
}

// send sends the next record, unless too many of the partition wait. The others go on then.
func (w *Witness) send(ctx context.Context, l *lane) {
	v, ok := w.admit(l)
	if !ok {
		return
	}
	// Each key is another one, so that compaction has nothing to remove.
	r := &kgo.Record{Topic: l.tp.Topic, Partition: l.partition(), Value: make([]byte, w.writer.Size),
		Key: strconv.AppendUint(slices.Clip(w.prefix), uint64(v.Counter), 10)}
	v.Encode(r.Value)
	w.writer.producer.Produce(ctx, r, func(r *kgo.Record, err error) { w.answered(l, v, r.Offset, err) })
}

func (w *Witness) admit(l *lane) (history.Value, bool) {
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
	if l.owing.IsZero() {
		l.owing = w.o.Clock.Now()
	}
	return w.invokeLocked(l), true
}

func (w *Witness) answered(l *lane, v history.Value, offset int64, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, now := w.writer, w.o.Clock.Now()
	if s.stopped {
		return
	}
	l.waiting--
	if err != nil { // an earlier try may have been stored, so nothing is known of the record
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
		l.owing = now
	}
	if offset != ackfile.NoOffset && offset < l.next && !w.checker.Seen(v) { // the log was cut behind the tail reader
		l.next, l.reader = offset, w.newReaderLocked()
	}
}

func (w *Witness) endPauseLocked(l *lane, now time.Time) {
	if pause := now.Sub(l.owing).Truncate(time.Millisecond); !l.owing.IsZero() && pause > w.longest.Length {
		w.longest = ackfile.Pause{Partition: l.partition(), Length: pause, Ended: now}
		w.writer.file.Paused(w.longest)
	}
	l.owing = time.Time{}
}

// keepFile syncs the file, and ends the writing where that fails or the history outgrows its memory.
func (w *Witness) keepFile(ctx context.Context) {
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

// Stop ends the writing, waits for the answers that are out, and ends the file. It waits at most for Patience, and
// until the context ends. The error says why the run had halted or its file is not complete; Check mentions it, too.
func (w *Witness) Stop(ctx context.Context) error {
	s := w.writer
	s.stopSending(nil)
	s.sender.Wait()
	ctx, cancel := context.WithTimeout(ctx, w.o.Patience)
	defer cancel()
	_ = s.producer.Flush(ctx) // what stays without an answer is counted below
	s.stopOthers()
	s.others.Wait()
	w.closeLanes()
	s.producer.Close()
	err := s.file.End(w.o.Clock.Now())
	if halt := context.Cause(s.sending); !errors.Is(halt, context.Canceled) && !errors.Is(halt, err) {
		err = errors.Join(halt, err)
	}
	if err != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.doubts = append(w.doubts, fmt.Sprintf("the run did not end as planned: %v", err))
	}
	return err
}

// closeLanes takes no more answers.
func (w *Witness) closeLanes() {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.writer
	s.stopped = true
	unanswered := 0
	for _, l := range w.lanes {
		unanswered += l.waiting
		w.endPauseLocked(l, w.o.Clock.Now())
	}
	if unanswered > 0 {
		w.notes = append(w.notes, fmt.Sprintf("%d records got no answer: they may be stored or not", unanswered))
	}
	if s.refused > 0 {
		w.notes = append(w.notes, fmt.Sprintf("%d records were refused, the last with: %v", s.refused, s.refusal))
	}
}
