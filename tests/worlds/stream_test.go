package worlds_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
)

// stream is a topic together with everything that its clients know about it. It checks the topic and every mirrored
// or restored copy.
type stream struct {
	w          *world
	site       *site
	topic      string
	partitions int32
	// keys is the number of distinct keys of a compacted topic, and 0 for other topics.
	keys int
	// mayLack reports whether the topic's configs allow record e to be gone at the given time. If it is nil, no
	// record may be missing.
	mayLack func(e *entry, at time.Time) bool
	// rewrite, if set, changes the key and the value of each new record. It is called with mu held.
	rewrite func(e *entry, r *kgo.Record, dice *rand.Rand)
	// producerOptions are added to those of the stream's own producers.
	producerOptions []kgo.Opt

	mu      sync.Mutex
	checker *history.Checker
	entries []*entry // in the order in which they were sent
	byValue map[history.Value]*entry
	readers history.Reader
	written map[int32]*writeLog // by partition
}

// entry is one record that was sent.
type entry struct {
	value     history.Value
	partition int32
	key       string
	tombstone bool
	sent      time.Time

	outcome sendOutcome
	offset  int64     // set once the record is acknowledged
	settled time.Time // when the record was acknowledged or aborted
	seenIn  string    // seenIn names the first reader that saw the record as committed, or is empty.
}

type sendOutcome int

const (
	unknown sendOutcome = iota
	acknowledged
	aborted
)

func (e *entry) String() string {
	return fmt.Sprintf("record %v of partition %d at offset %d", e.value, e.partition, e.offset)
}

func (e *entry) wasAcknowledgedBefore(t time.Time) bool {
	return e.outcome == acknowledged && e.settled.Before(t)
}

// newStream creates a topic and returns its stream. `settings` are alternating keys and values.
func (s *site) newStream(topic string, partitions int32, settings ...string) *stream {
	s.createTopic(topic, partitions, settings...)
	return s.streamOf(topic, partitions)
}

// streamOf returns the stream of a topic that exists and is empty.
func (s *site) streamOf(topic string, partitions int32) *stream {
	return &stream{w: s.w, site: s, topic: topic, partitions: partitions, checker: history.New(), byValue: map[history.Value]*entry{},
		written: map[int32]*writeLog{}}
}

// lasting creates a stream in the main cluster whose topic is never deleted, so that other features may operate on
// it.
func (w *world) lasting(topic string, partitions int32, settings ...string) *stream {
	s := w.main.newStream(topic, partitions, settings...)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.streams = append(w.streams, s)
	return s
}

func (s *stream) at(partition int32) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: s.topic, Partition: kafka.PartitionIndex(partition)}
}

func (s *stream) newWriter() history.Writer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.checker.AddWriter(true)
}

// nameHeader has the identifying value of a tombstone, or of a record that was rewritten.
const nameHeader = "name"

// next returns the writer's next record.
func (s *stream) next(writer history.Writer, partition int32, dice *rand.Rand) (*entry, *kgo.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := &entry{value: s.checker.Invoke(writer, s.at(partition)), partition: partition, sent: time.Now(), offset: -1}
	r := &kgo.Record{Topic: s.topic, Partition: partition, Value: make([]byte, history.ValueSizeMin+dice.IntN(200))}
	e.value.Encode(r.Value)
	if s.keys > 0 {
		e.key, e.tombstone = fmt.Sprint(partition, "-", dice.IntN(s.keys)), dice.IntN(5) == 0
		r.Key = []byte(e.key)
	}
	if e.tombstone || s.rewrite != nil {
		r.Headers, r.Value = []kgo.RecordHeader{{Key: nameHeader, Value: r.Value}}, nil
	}
	if s.rewrite != nil {
		s.rewrite(e, r, dice)
	}
	s.entries = append(s.entries, e)
	s.byValue[e.value] = e
	select {
	case s.w.sending <- struct{}{}:
	default:
	}
	s.w.record("%s-%d: %v is sent, key %q, tombstone %t", s.topic, partition, e.value, e.key, e.tombstone)
	return e, r
}

func (s *stream) acknowledge(e *entry, offset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e.outcome, e.offset, e.settled = acknowledged, offset, time.Now()
	s.checker.Ack(e.value, kafka.Offset(offset))
	s.w.record("%s: %v is acknowledged", s.topic, e)
}

// send produces one record asynchronously.
func (s *stream) send(c *kgo.Client, writer history.Writer, partition int32, dice *rand.Rand) {
	e, r := s.next(writer, partition, dice)
	c.Produce(context.Background(), r, func(r *kgo.Record, err error) {
		if err != nil {
			s.w.fail("%s: %v has failed with an error that the producer does not retry: %v", s.topic, e, err)
		}
		s.noteWritten(r)
		s.acknowledge(e, r.Offset)
	})
}

// writeUntil sends a few records at a time until ctx ends, and returns when all are acknowledged.
func (s *stream) writeUntil(ctx context.Context, dice *rand.Rand) {
	c, writer := s.site.producer(s.producerOptions...), s.newWriter()
	defer c.Close()
	for ctx.Err() == nil {
		partition := dice.Int32N(s.partitions)
		for range 1 + dice.IntN(6) {
			s.send(c, writer, partition, dice)
		}
		<-time.After(s.w.pace(dice))
	}
	s.w.insist("the writes to "+s.topic+" are acknowledged", c.Flush)
}

// load writes to the topic in the background until the world's loads end.
func (s *stream) load() {
	s.w.tasks.Go(func() { s.writeUntil(s.w.loading, s.w.dice("load of "+s.topic)) })
}

// writeRecords writes count records to each partition and waits until they are acknowledged.
func (s *stream) writeRecords(count int32, dice *rand.Rand) {
	c, writer := s.site.producer(s.producerOptions...), s.newWriter()
	defer c.Close()
	for i := range count * s.partitions {
		s.send(c, writer, i%s.partitions, dice)
	}
	s.w.insist("a lot for "+s.topic+" is acknowledged", c.Flush)
}

// follow runs a read_committed consumer in the background until the world's loads end.
func (s *stream) follow() {
	// Keep control records. Otherwise the client assumes the last record's leader epoch for the markers, and
	// reports data loss after an election.
	c := s.site.client(kgo.ConsumeTopics(s.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	reader := s.newReader()
	s.w.tasks.Go(func() {
		defer c.Close()
		for s.w.loading.Err() == nil {
			for _, r := range s.poll(s.w.loading, c) {
				e := s.identify("a consumer", r)
				s.mu.Lock()
				s.checker.Poll(reader, s.at(r.Partition), kafka.Offset(r.Offset), e.value)
				s.mu.Unlock()
			}
		}
	})
}

// poll returns the next records. It fails the world if the client detects that records which it has read were
// truncated.
func (s *stream) poll(ctx context.Context, c *kgo.Client) []*kgo.Record {
	fetches := c.PollFetches(ctx)
	for _, failed := range fetches.Errors() {
		if _, lost := errors.AsType[*kgo.ErrDataLoss](failed.Err); lost {
			s.w.fail("%s: %v", s.topic, failed.Err)
		}
		if ctx.Err() == nil {
			s.w.record("%s: a consumer is told: %v", s.topic, failed.Err)
		}
	}
	return slices.DeleteFunc(fetches.Records(), func(r *kgo.Record) bool { return r.Attrs.IsControl() })
}

func (s *stream) newReader() history.Reader {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers++
	return s.readers
}

func nameOf(r *kgo.Record) (history.Value, error) {
	if len(r.Headers) > 0 && r.Headers[0].Key == nameHeader {
		return history.Decode(r.Headers[0].Value)
	}
	return history.Decode(r.Value)
}

// identify returns the entry of a record that `who` read as committed. It fails the world unless the record was
// sent, was not aborted, and is at its acknowledged partition and offset.
func (s *stream) identify(who string, r *kgo.Record) *entry {
	value, err := nameOf(r)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.byValue[value]
	switch {
	case err != nil || e == nil || e.partition != r.Partition || e.key != string(r.Key):
		s.w.fail("%s has a record at offset %d that was not sent to %s-%d: %v, %v", who, r.Offset, s.topic, r.Partition, value, err)
	case e.outcome == aborted:
		s.w.fail("%s has %v of %s, whose transaction was aborted", who, e, s.topic)
	case e.outcome == acknowledged && e.offset != r.Offset:
		s.w.fail("%s has %v of %s at offset %d", who, e, s.topic, r.Offset)
	case e.seenIn == "":
		e.seenIn = who
		s.w.record("%s: %s has %v at offset %d", s.topic, who, e.value, r.Offset)
	}
	return e
}

// acknowledgedBefore returns the records of all partitions that were acknowledged before t.
func (s *stream) acknowledgedBefore(t time.Time) []*entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.entries), func(e *entry) bool { return !e.wasAcknowledgedBefore(t) })
}

// claim is Holdfast's guarantee about a copy of a topic: the copy has every record acknowledged before `since`,
// unless the record may have been deleted by `until`. A copy that keeps following its original has a zero `until`.
type claim struct {
	what         string
	since, until time.Time
}

// check fails the world unless a copy of a partition satisfies the claim. It returns the entries that the copy has.
func (s *stream) check(c claim, partition int32, records []*kgo.Record) map[*entry]bool {
	has, newest := map[*entry]bool{}, map[string]*entry{}
	for _, r := range records {
		e := s.identify(c.what, r)
		if has[e] {
			s.w.fail("%s has %v of %s twice", c.what, e, s.topic)
		}
		has[e], newest[e.key] = true, e
	}
	due, until := s.acknowledgedBefore(c.since), cmp.Or(c.until, time.Now())
	s.mu.Lock()
	defer s.mu.Unlock()
	rewritten := s.keysWritten(c.since, until) // The copy may end before the newer record that compaction has kept.
	for _, e := range due {
		switch kept := newest[e.key]; {
		case e.partition != partition || has[e]:
		case s.mayLack == nil || !s.mayLack(e, until):
			s.w.fail("%s lacks %v of %s, acknowledged at %s; it has %d records", c.what, e, s.topic, s.w.stamp(e.settled), len(records))
		case s.keys > 0 && kept != nil && !kept.tombstone && kept.outcome == acknowledged && kept.offset < e.offset && !rewritten[e.key]:
			s.w.fail("%s has set key %s of %s back from %v to %v", c.what, e.key, s.topic, e, kept)
		}
	}
	return has
}

// keysWritten returns the keys with a record that was sent by `until` and not acknowledged before `since`. The
// caller must hold s.mu.
func (s *stream) keysWritten(since, until time.Time) map[string]bool {
	keys := map[string]bool{}
	for _, e := range s.entries {
		if !e.wasAcknowledgedBefore(since) && !e.sent.After(until) {
			keys[e.key] = true
		}
	}
	return keys
}

// judge reads and checks the topic itself after all writes have ended. It returns the records that the topic has.
func (s *stream) judge() (all map[*entry]bool) {
	all = map[*entry]bool{}
	for partition := range s.partitions {
		var c content
		s.w.insist(fmt.Sprintf("read %s-%d", s.topic, partition), func(ctx context.Context) (err error) {
			if c, err = s.site.readOnce(ctx, s.topic, partition); err == nil && c.stable < c.end {
				return errors.New("a transaction is open")
			}
			return err
		})
		s.w.note("%s-%d has %d records in [%d, %d)", s.topic, partition, len(c.records), c.start, c.end)
		for e := range s.check(claim{what: "the topic", since: time.Now()}, partition, c.records) {
			all[e] = true
		}
		if s.keys == 0 { // The history checker does not support compaction.
			s.showHistory(partition, c)
		}
	}
	report := s.checker.Report()
	if !report.OK() {
		s.w.fail("%s: %v", s.topic, report)
	}
	s.w.outcome.Acknowledged += report.Acknowledged
	return all
}

func (s *stream) showHistory(partition int32, c content) {
	final := s.checker.BeginFinalRead(s.newReader(), s.at(partition))
	for _, r := range c.records {
		final.Poll(kafka.Offset(r.Offset), s.identify("the topic", r).value)
	}
	final.EndWithin(history.Coverage{Start: kafka.Offset(c.start), End: kafka.Offset(c.end), Whole: true})
}

// pace returns a random pause between two writes. The pauses grow over time, so that a long world costs about as
// much as a short one.
func (w *world) pace(dice *rand.Rand) time.Duration {
	return between(dice, 0, 400*time.Millisecond) * (1 + 3*(time.Since(w.began)/(45*time.Second)))
}
