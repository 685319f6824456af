package labcluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
)

// RecordsMax limits how many records the producer writes. It bounds the lab's memory, and how much the consumer
// rereads after each fault.
const RecordsMax = 10_000

// Count holds the record counts that the lab displays. An acknowledged record that is neither present nor lost has
// not been read yet.
type Count struct {
	Acknowledged int `json:"acknowledged"`
	// Present is the number of acknowledged records that the consumer has found since it last started from the
	// beginning of the log.
	Present int `json:"present"`
	// Lost lists the numbers of acknowledged records in whose place the consumer found later records.
	Lost []int `json:"lost"`
	// Duplicates is the number of records that the consumer found a second time. A producer that is not idempotent
	// can cause them.
	Duplicates int `json:"doubled"`
}

// Writer is the state of the lab's producer. Records 1 to Count.Acknowledged have been acknowledged.
type Writer struct {
	// Pending is the number of the record that awaits its acknowledgement, or 0 if there is none.
	Pending int            `json:"pending"`
	To      kafka.BrokerID `json:"to"`
	// Attempts counts the attempts to send the latest record. Failure describes the last attempt that failed.
	Attempts int    `json:"attempts"`
	Failure  string `json:"failure"`
	// Dropped is the number of the latest record if the producer has dropped it, and 0 otherwise.
	Dropped int `json:"given_up"`
	// Idle is true if the producer has no record left to send.
	Idle bool `json:"idle"`
}

// Reader is the state of the lab's consumer.
type Reader struct {
	// From is the broker that the consumer fetches from, or NoBroker while it looks for the leader.
	From    kafka.BrokerID `json:"from"`
	Records []LogRecord    `json:"records"`
	Away    bool           `json:"away"` // Away is true if the consumer has stopped, after committing all that it read.
}

// tally tracks the producer's acknowledgements and the records that the consumer has found. It is safe for
// concurrent use.
type tally struct {
	more chan struct{} // more has a buffer of one and signals that `wanted` has increased.

	mu      sync.Mutex
	ready   bool
	wanted  int
	toDrop  int // toDrop is the number of the record that the producer must drop at its next failure.
	writer  Writer
	offsets []kafka.Offset // offsets holds the offset of each acknowledged record.
	from    kafka.BrokerID
	// stopRequested is true if the consumer has been told to stop, and `away` is true once it has stopped.
	stopRequested, away bool
	// These fields describe the consumer's current pass over the log: the records read, the highest record number,
	// and the count of distinct records.
	log      []LogRecord
	highest  int
	distinct int
	lost     map[int]bool
}

func newTally() *tally {
	return &tally{more: make(chan struct{}, 1), from: kafka.NoBroker, writer: Writer{To: kafka.NoBroker}, lost: map[int]bool{}}
}

func (t *tally) with(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

func (t *tally) want() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.wanted == RecordsMax {
		return fmt.Errorf("the writer has stopped after %d records", RecordsMax)
	}
	t.wanted++
	clock.Signal(t.more)
	return nil
}

// take waits until another record has been requested, and returns its number. ok is false if ctx has ended.
func (t *tally) take(ctx context.Context) (number int, ok bool) {
	for ctx.Err() == nil {
		t.with(func() {
			if t.wanted > len(t.offsets) {
				number = len(t.offsets) + 1
				t.writer = Writer{Pending: number, To: t.writer.To}
			}
		})
		if number > 0 {
			return number, true
		}
		select {
		case <-t.more:
		case <-ctx.Done():
		}
	}
	return 0, false
}

func (t *tally) prepared() { t.with(func() { t.ready = true }) }

func (t *tally) sending(to kafka.BrokerID) {
	t.with(func() { t.writer.To, t.writer.Attempts = to, t.writer.Attempts+1 })
}

func (t *tally) failed(why string) { t.with(func() { t.writer.Failure = why }) }

// dropIfRequested drops the pending record if DropPending asked for that, and reports whether it did.
func (t *tally) dropIfRequested() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.toDrop != t.writer.Pending {
		return false
	}
	t.writer.Dropped, t.writer.Pending = t.toDrop, 0
	t.toDrop, t.wanted = 0, len(t.offsets)
	return true
}

func (t *tally) acknowledged(at kafka.Offset) {
	t.with(func() { t.offsets, t.writer.Pending = append(t.offsets, at), 0 })
}

func (t *tally) reading(from kafka.BrokerID) { t.with(func() { t.from = from }) }

// isStopped applies a pending stop or start request, and reports whether the consumer is stopped. The consumer
// calls it only when it has committed all that it read.
func (t *tally) isStopped() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.away = t.stopRequested
	return t.away
}

// found adds the records that the consumer has just read. If fromStart is true, they begin a new pass over the log.
func (t *tally) found(fromStart bool, records []LogRecord) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if fromStart {
		t.log, t.highest, t.distinct = nil, 0, 0
	}
	for _, c := range records {
		t.log = append(t.log, c)
		if c.Number <= t.highest {
			continue
		}
		// A record is sent only after the previous one was acknowledged. So if record 5 follows record 3, record 4
		// was lost.
		for passed := t.highest + 1; passed < c.Number && passed <= len(t.offsets); passed++ {
			t.lost[passed] = true
		}
		delete(t.lost, c.Number)
		t.highest = c.Number
		t.distinct++
	}
}

// fillSnapshot copies the state of the producer and the consumer into p.
func (t *tally) fillSnapshot(p *Snapshot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p.Ready, p.Writer = t.ready, t.writer
	p.Writer.Idle = t.wanted == len(t.offsets)
	p.Reader = Reader{From: t.from, Away: t.away, Records: slices.Clone(t.log[max(0, len(t.log)-RecordsShown):])}
	p.Count = Count{Acknowledged: len(t.offsets), Present: t.distinct, Duplicates: len(t.log) - t.distinct,
		Lost: slices.AppendSeq([]int{}, maps.Keys(t.lost))}
	slices.Sort(p.Count.Lost)
	if t.highest > len(t.offsets) { // The consumer has read a record whose acknowledgement has not reached the producer yet.
		p.Count.Present--
	}
}

// verify runs the checker of `holdfast verify` on the acknowledgements, and treats the consumer's current pass as
// the whole log.
func (t *tally) verify(idempotent bool) history.Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	checker, partition := history.New(), kafka.TopicPartition{Topic: Topic}
	writer := checker.AddWriter(idempotent)
	for _, offset := range t.offsets {
		checker.Ack(checker.Invoke(writer, partition), offset)
	}
	read, end := checker.BeginFinalRead(0, partition), kafka.Offset(0)
	for _, c := range t.log {
		read.Poll(c.Offset, history.Value{Writer: writer, Counter: uint32(c.Number - 1)})
		end = c.Offset + 1
	}
	read.End(end)
	return checker.Report()
}
