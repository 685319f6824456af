package verifier

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
)

// Check reads every partition again, from the run's first record to the log end, and returns the verdict. Writing
// must have stopped. Records that are not yet read when ctx ends are undecided.
func (w *Verifier) Check(ctx context.Context) Verdict {
	reads := w.beginReads()
	var running sync.WaitGroup
	for _, r := range reads {
		running.Go(func() { r.run(ctx) })
	}
	running.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	findings := make([]finding, len(reads))
	for i, r := range reads {
		findings[i] = finding{partition: r.part.partition(), Tally: r.final.EndWithin(r.coverage), coverage: r.coverage, failure: r.failure}
	}
	return w.verdictLocked(findings)
}

// partitionRead is the final, complete read of one partition.
type partitionRead struct {
	w     *Verifier
	part  *partitionState
	final *history.FinalRead
	// floor is the offset after the latest record that was acknowledged or read. A log preserves order, so a read
	// that reaches floor has passed every offset where an earlier record can be.
	floor kafka.Offset

	location *partitionLocation // location is nil if the leader and the log's start and end offsets have to be requested again.
	end      kafka.Offset
	coverage history.Coverage
	// shortSince is the time since which all replicas have agreed on a log end below floor, or zero if they do not.
	shortSince time.Time
	failure    error // failure is the error that ended the read early.
}

func (w *Verifier) beginReads() (reads []*partitionRead) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checked = 0
	for _, l := range w.partitions {
		reads = append(reads, &partitionRead{w: w, part: l, final: w.checker.BeginFinalRead(w.newReaderLocked(), l.tp),
			floor: kafka.Offset(l.floor(w.writer != nil)), coverage: history.Coverage{End: kafka.Offset(l.first)}})
	}
	return reads
}

// floor returns the offset that the final read has to reach. `tailed` is true if this run wrote records, and
// therefore also read the partition while writing.
func (l *partitionState) floor(tailed bool) int64 {
	if tailed {
		return max(l.afterLastAck, l.next)
	}
	return l.afterLastAck
}

var (
	errInterrupted = errors.New("the check was interrupted")
	errSettling    = errors.New("the log ends too early; waiting whether it stays so")
)

func (r *partitionRead) run(ctx context.Context) {
	clock := r.w.o.Clock
	for moved := clock.Now(); !r.coverage.Whole; {
		before := r.coverage.End
		err := r.step(ctx)
		if ctx.Err() != nil && !r.coverage.Whole {
			r.failure = errInterrupted
			return
		}
		r.w.setReadError(r.part, err)
		if r.coverage.End > before {
			moved = clock.Now()
		}
		if !errors.Is(err, errSettling) {
			r.shortSince = time.Time{}
		}
		if err == nil {
			continue
		}
		if isFinal(err) || clock.Since(moved) > r.w.o.Timeout && r.shortSince.IsZero() {
			r.failure = err
			return
		}
		r.location = nil
		sleep(ctx, clock, retryDelay)
	}
}

// step fetches the next records, or establishes that the log has no more.
func (r *partitionRead) step(ctx context.Context) error {
	if r.location == nil {
		if err := r.listOffsets(ctx); err != nil {
			return err
		}
	}
	if r.coverage.End < r.end {
		return r.fetch(ctx)
	}
	if r.coverage.End < r.floor {
		if err := r.confirmShort(ctx); err != nil {
			return err
		}
	}
	r.coverage.Whole = true
	return nil
}

func (r *partitionRead) listOffsets(ctx context.Context) error {
	t := r.w.topic
	at, err := t.locate(ctx, t.client, r.part.partition())
	if err != nil {
		return err
	}
	start, err := t.offset(ctx, at, logStart)
	if err != nil {
		return err
	}
	end, err := t.offset(ctx, at, logEnd)
	if err != nil {
		return err
	}
	r.location, r.end = at, kafka.Offset(end)
	if kafka.Offset(start) > r.coverage.End {
		r.coverage.Start, r.coverage.End = kafka.Offset(start), kafka.Offset(start)
		r.w.mu.Lock()
		defer r.w.mu.Unlock()
		r.final.Resume(r.w.newReaderLocked())
	}
	return nil
}

// confirmShort returns nil once it is certain that a log that ends below floor will not get its records back. A
// leader that has just started, or that waits for a follower, may report an end offset below what it has stored.
func (r *partitionRead) confirmShort(ctx context.Context) error {
	if err := r.w.topic.checkReplicasAgree(ctx, r.location); err != nil {
		return fmt.Errorf("the log ends at %d and not at %d, but %w", r.end, r.floor, err)
	}
	switch stored, err := r.w.topic.storedEnd(ctx, r.location); {
	case err != nil:
		return fmt.Errorf("the log ends at %d and not at %d, but its leader does not say whether it has more: %w", r.end, r.floor, err)
	case kafka.Offset(stored) > r.end:
		return fmt.Errorf("the records from %d to %d are stored, but not readable yet: the leader waits for a replica", r.end, stored-1)
	}
	if r.shortSince.IsZero() {
		r.shortSince = r.w.o.Clock.Now()
		return errSettling
	}
	if r.w.o.Clock.Since(r.shortSince) < r.w.o.Settle {
		return errSettling
	}
	return nil
}

func (r *partitionRead) fetch(ctx context.Context) error {
	w := r.w
	got, err := w.topic.fetch(ctx, r.location, int64(r.coverage.End))
	if err != nil {
		return err
	}
	if kafka.Offset(got.next) <= r.coverage.End {
		return fmt.Errorf("the leader gives no record, though the log ends at %d", r.end)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, record := range got.records {
		offset := kafka.Offset(record.Offset)
		if !w.isOurs(record) {
			r.final.PollForeign(offset)
			continue
		}
		w.checked++
		v, err := history.Decode(record.Value)
		if err != nil {
			r.final.PollCorrupt(offset, err)
			continue
		}
		if w.writer == nil && v.Writer == r.part.writer {
			if err := w.assumeSentLocked(ctx, r.part, v.Counter); err != nil {
				return err
			}
		}
		r.final.Poll(offset, v)
	}
	r.coverage.End = kafka.Offset(got.next)
	if w.checker.Bytes() > historyMax {
		return errTooLong
	}
	return nil
}
