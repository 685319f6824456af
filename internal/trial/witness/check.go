package witness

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
		findings[i] = finding{partition: r.part.partition(), Tally: r.final.EndWithin(r.reach), reach: r.reach, failure: r.failure}
	}
	return w.verdictLocked(findings)
}

// partitionRead is the final, complete read of one partition.
type read struct {
	w     *Verifier
	part  *partitionState
	final *history.FinalRead
	// floor is the offset after the latest record that was acknowledged or read. A log preserves order, so a read
	// that reaches floor has passed every offset where an earlier record can be.
	floor kafka.Offset

	at    *partitionLocation // location is nil if the leader and the log's start and end offsets have to be requested again.
	end   kafka.Offset
	reach history.Reach
	// shortSince is the time since which all replicas have agreed on a log end below floor, or zero if they do not.
	shortSince time.Time
	failure    error // failure is the error that ended the read early.
}

func (w *Verifier) beginReads() (reads []*read) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checked = 0
	for _, l := range w.partitions {
		reads = append(reads, &read{w: w, part: l, final: w.checker.BeginFinalRead(w.newReaderLocked(), l.tp),
			floor: kafka.Offset(l.floor(w.writer != nil)), reach: history.Reach{End: kafka.Offset(l.first)}})
	}
	return reads
}

// floor returns the offset that the final read has to reach. `tailed` is true if this run wrote records, and
// therefore also read the partition while writing.
func (l *partitionState) floor(tailed bool) int64 {
	if tailed {
		return max(l.behindAck, l.next)
	}
	return l.behindAck
}

var (
	errInterrupted = errors.New("the check was interrupted")
	errSettling    = errors.New("the log ends too early; waiting whether it stays so")
)

func (r *read) run(ctx context.Context) {
	clock := r.w.o.Clock
	for moved := clock.Now(); !r.reach.Whole; {
		before := r.reach.End
		err := r.step(ctx)
		if ctx.Err() != nil && !r.reach.Whole {
			r.failure = errInterrupted
			return
		}
		r.w.setReadError(r.part, err)
		if r.reach.End > before {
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
		r.at = nil
		sleep(ctx, clock, again)
	}
}

// step fetches the next records, or establishes that the log has no more.
func (r *read) step(ctx context.Context) error {
	if r.at == nil {
		if err := r.listOffsets(ctx); err != nil {
			return err
		}
	}
	if r.reach.End < r.end {
		return r.fetch(ctx)
	}
	if r.reach.End < r.floor {
		if err := r.confirmShort(ctx); err != nil {
			return err
		}
	}
	r.reach.Whole = true
	return nil
}

func (r *read) listOffsets(ctx context.Context) error {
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
	r.at, r.end = at, kafka.Offset(end)
	if kafka.Offset(start) > r.reach.End {
		r.reach.Start, r.reach.End = kafka.Offset(start), kafka.Offset(start)
		r.w.mu.Lock()
		defer r.w.mu.Unlock()
		r.final.Resume(r.w.newReaderLocked())
	}
	return nil
}

// confirmShort returns nil once it is certain that a log that ends below floor will not get its records back. A
// leader that has just started, or that waits for a follower, may report an end offset below what it has stored.
func (r *read) confirmShort(ctx context.Context) error {
	if err := r.w.topic.unanimous(ctx, r.at); err != nil {
		return fmt.Errorf("the log ends at %d and not at %d, but %w", r.end, r.floor, err)
	}
	switch stored, err := r.w.topic.storedEnd(ctx, r.at); {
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

func (r *read) fetch(ctx context.Context) error {
	w := r.w
	got, err := w.topic.fetch(ctx, r.at, int64(r.reach.End))
	if err != nil {
		return err
	}
	if kafka.Offset(got.next) <= r.reach.End {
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
	r.reach.End = kafka.Offset(got.next)
	if w.checker.Bytes() > historyMax {
		return errTooLong
	}
	return nil
}
