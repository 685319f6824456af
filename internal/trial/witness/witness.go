package witness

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

// Options say how a cluster is reached, and how long it is waited for. All fields are set.
type Options struct {
	Client []kgo.Opt
	Clock  clock.Clock
	// Patience is how long a partition may make no progress before it is given up.
	Patience time.Duration
	// Settle is how long a log must end too early, with every replica in sync, until that counts as a loss.
	Settle time.Duration
}

const (
	// again is the pause before a partition is asked once more.
	again = 100 * time.Millisecond
	// historyMax bounds the checker's memory, in bytes. Writing stops at half of it, so that the check has room.
	historyMax = 512 << 20
)

var errTooLong = fmt.Errorf("the history has too many jumps of offsets for %d MiB of memory: do others write to the topic?", historyMax>>20)

// Witness is one run: what was acknowledged in it, and what was read.
type Witness struct {
	o      Options
	header ackfile.Header
	topic  *topic
	prefix []byte   // of the keys of its records
	writer *writing // nil: the run is an earlier one

	mu      sync.Mutex
	checker *history.Checker
	lanes   []*lane // by partition
	readers history.Reader
	longest ackfile.Pause
	checked int64    // records that the complete read was given
	doubts  []string // why the result cannot be that all is well
	notes   []string
}

// lane is one partition, with its writer and its tail reader.
type lane struct {
	tp     kafka.TopicPartition
	writer history.Writer
	first  int64 // no record of the run was acknowledged below this offset

	sent, acknowledged int64
	waiting            int       // records without an answer
	owing              time.Time // since when an acknowledgement is due; zero: none is
	behindAck          int64     // the offset behind the latest acknowledgement, which after a loss is not the highest

	reader  history.Reader
	next    int64 // where the tail reader goes on
	trouble error // why the last read has failed
}

func newWitness(o Options, t *topic, h ackfile.Header) *Witness {
	w := &Witness{o: o, header: h, topic: t, prefix: []byte("holdfast-verify-" + h.Run + "-"), checker: history.NewFolding()}
	for partition, start := range h.Starts {
		w.lanes = append(w.lanes, &lane{
			tp:     kafka.TopicPartition{Topic: h.Topic, Partition: kafka.PartitionIndex(partition)},
			writer: w.checker.AddWriter(h.Idempotent), reader: w.newReaderLocked(), first: start, next: start,
		})
	}
	return w
}

// Close ends the connections of the readers. Writers are ended by Stop.
func (w *Witness) Close() { w.topic.client.Close() }

func (l *lane) partition() int32 { return int32(l.tp.Partition) }

func (w *Witness) newReaderLocked() history.Reader {
	w.readers++
	return w.readers
}

func (w *Witness) invokeLocked(l *lane) history.Value {
	l.sent++
	return w.checker.Invoke(l.writer, l.tp)
}

func (w *Witness) ackLocked(l *lane, v history.Value, offset int64) {
	l.acknowledged++
	if offset == ackfile.NoOffset {
		l.behindAck = max(l.behindAck, l.first) + 1 // at least
		w.checker.Ack(v, kafka.NoOffset)
		return
	}
	l.first, l.behindAck = min(l.first, offset), offset+1
	w.checker.Ack(v, kafka.Offset(offset))
}

func (w *Witness) isOurs(r *kgo.Record) bool {
	return !r.Attrs.IsControl() && bytes.HasPrefix(r.Key, w.prefix)
}

// Progress is how far a run is.
type Progress struct {
	history.Live
	Checked      int64 // records that the complete read was given
	LongestPause time.Duration
	Trouble      string // of one partition, where something is wrong just now
}

// slow is how long an acknowledgement may take before Progress mentions it.
const slow = 2 * time.Second

// Progress may be asked at any time.
func (w *Witness) Progress() Progress {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := Progress{Live: w.checker.Live(), Checked: w.checked, LongestPause: w.longest.Length}
	for _, l := range slices.Backward(w.lanes) {
		var pause time.Duration
		if !l.owing.IsZero() {
			pause = w.o.Clock.Since(l.owing)
		}
		p.LongestPause = max(p.LongestPause, pause)
		switch {
		case l.trouble != nil:
			p.Trouble = fmt.Sprintf("partition %d: %v", l.partition(), l.trouble)
		case pause > slow:
			p.Trouble = fmt.Sprintf("partition %d: no acknowledgement for %s", l.partition(), pause.Round(time.Second))
		}
	}
	return p
}

// sleep reports whether the context is still alive after the time.
func sleep(ctx context.Context, c clock.Clock, d time.Duration) bool {
	t := c.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C():
	}
	return ctx.Err() == nil
}
