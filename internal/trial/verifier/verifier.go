package verifier

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/ackfile"
	"holdfast/internal/trial/history"
)

// Options configures how the verifier connects to a cluster and how long it waits. All fields must be set.
type Options struct {
	Client []kgo.Opt
	Clock  clock.Clock
	// Timeout is how long a partition may make no progress before the verifier gives up on it.
	Timeout time.Duration
	// Settle is how long a log must end too early, with every replica in sync, before the missing records count as
	// lost.
	Settle time.Duration
}

const (
	// retryDelay is the delay before a request for a partition is repeated.
	retryDelay = 100 * time.Millisecond
	// historyMax limits the checker's memory, in bytes. Writing stops at half of the limit, to leave room for the
	// final check.
	historyMax = 512 << 20
)

var errTooLong = fmt.Errorf("the history has too many jumps of offsets for %d MiB of memory: do others write to the topic?", historyMax>>20)

// Verifier is one run of `holdfast verify`. It tracks which records were acknowledged and which were read.
type Verifier struct {
	o      Options
	header ackfile.Header
	topic  *topic
	prefix []byte         // prefix starts the key of every record of this run.
	writer *producerState // writer is nil if the run was loaded from a file.

	mu         sync.Mutex
	checker    *history.Checker
	partitions []*partitionState // partitions is indexed by partition number.
	readers    history.Reader
	longest    ackfile.Pause
	checked    int64    // checked counts the run's records that the final read has fetched.
	unverified []string // unverified lists the reasons why the result cannot be OK.
	notes      []string
}

// partitionState tracks the writes to one partition and the reader that follows them.
type partitionState struct {
	tp     kafka.TopicPartition
	writer history.Writer
	first  int64 // first is a lower bound on the offsets of the run's acknowledged records.

	sent, acknowledged int64
	waiting            int // waiting counts the records that have no response yet.
	// waitingSince is when the wait for the next acknowledgement began, or zero if none is outstanding.
	waitingSince time.Time
	// afterLastAck is the offset after the most recently acknowledged record. After data loss it is not the highest
	// such offset.
	afterLastAck int64

	reader  history.Reader
	next    int64 // next is the offset that the tail reader fetches next.
	readErr error // readErr is the error of the last read, or nil.
}

func newVerifier(o Options, t *topic, h ackfile.Header) *Verifier {
	w := &Verifier{o: o, header: h, topic: t, prefix: []byte("holdfast-verify-" + h.Run + "-"), checker: history.NewFolding()}
	for partition, start := range h.Starts {
		w.partitions = append(w.partitions, &partitionState{
			tp:     kafka.TopicPartition{Topic: h.Topic, Partition: kafka.PartitionIndex(partition)},
			writer: w.checker.AddWriter(h.Idempotent), reader: w.newReaderLocked(), first: start, next: start,
		})
	}
	return w
}

// Close closes the connections used for reading. Stop closes the producer.
func (w *Verifier) Close() { w.topic.client.Close() }

func (l *partitionState) partition() int32 { return int32(l.tp.Partition) }

func (w *Verifier) newReaderLocked() history.Reader {
	w.readers++
	return w.readers
}

func (w *Verifier) invokeLocked(l *partitionState) history.Value {
	l.sent++
	return w.checker.Invoke(l.writer, l.tp)
}

func (w *Verifier) ackLocked(l *partitionState, v history.Value, offset int64) {
	l.acknowledged++
	if offset == ackfile.NoOffset {
		l.afterLastAck = max(l.afterLastAck, l.first) + 1 // The offset is unknown, so this is a lower bound.
		w.checker.Ack(v, kafka.NoOffset)
		return
	}
	l.first, l.afterLastAck = min(l.first, offset), offset+1
	w.checker.Ack(v, kafka.Offset(offset))
}

func (w *Verifier) isOurs(r *kgo.Record) bool {
	return !r.Attrs.IsControl() && bytes.HasPrefix(r.Key, w.prefix)
}

// Progress is a snapshot of a running verification, for display.
type Progress struct {
	history.Live
	Checked      int64 // Checked counts the run's records that the final read has fetched.
	LongestPause time.Duration
	Problem      string // Problem describes a current problem of one partition, or is empty.
}

// slowAckThreshold is how long an acknowledgement may take before Progress reports a problem.
const slowAckThreshold = 2 * time.Second

// Progress returns the current state of the run. It may be called at any time, from any goroutine.
func (w *Verifier) Progress() Progress {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := Progress{Live: w.checker.Live(), Checked: w.checked, LongestPause: w.longest.Length}
	for _, l := range slices.Backward(w.partitions) {
		var pause time.Duration
		if !l.waitingSince.IsZero() {
			pause = w.o.Clock.Since(l.waitingSince)
		}
		p.LongestPause = max(p.LongestPause, pause)
		switch {
		case l.readErr != nil:
			p.Problem = fmt.Sprintf("partition %d: %v", l.partition(), l.readErr)
		case pause > slowAckThreshold:
			p.Problem = fmt.Sprintf("partition %d: no acknowledgement for %s", l.partition(), pause.Round(time.Second))
		}
	}
	return p
}

// sleep waits for d or until ctx ends, and reports whether ctx is still active.
func sleep(ctx context.Context, c clock.Clock, d time.Duration) bool {
	t := c.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C():
	}
	return ctx.Err() == nil
}
