package log

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// ErrUndecided: records were read for a read_committed consumer, and the log has no marker for their transaction.
var ErrUndecided = errors.New("the log has no marker for its transaction")

// Transactions is what a log knows of transactions: how far they are decided, and which were aborted.
type Transactions struct {
	plant.None[mutant]
	l      *Log
	mutant mutant
	// seen is false while no transaction can hold the last stable offset back. Then nobody takes a lock to find that out.
	seen atomic.Bool
	hole *hole // guarded by Log.mu; nil while the producer table has missed nothing
	// skipped is the same in a segment without transactions. It holds no reader back, but a retry of what it hides is not recognised.
	skipped *hole
}

// Transactions returns those of a log.
func (l *Log) Transactions() *Transactions { return &l.transactions }

// LastStable is the last stable offset at a high watermark. A transaction counts as open until its marker is below that.
// The caller has the writer's lock.
func (t *Transactions) LastStable(high kafka.Offset) kafka.Offset {
	if !t.seen.Load() {
		return high
	}
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	t.l.mu.table.Settle(high)
	stable := t.decidedLocked(high)
	if t.hole != nil && !t.Plants(passHole) {
		stable = min(stable, max(t.hole.stable, t.l.mu.start))
	}
	return stable
}

// Retainable is how far the log start may rise at a high watermark: up to the oldest open transaction.
func (t *Transactions) Retainable(high kafka.Offset) kafka.Offset {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	return t.retainableLocked(high)
}

func (t *Transactions) retainableLocked(high kafka.Offset) kafka.Offset {
	if !t.seen.Load() || t.Plants(retainOpen) {
		return high
	}
	bound := t.decidedLocked(high)
	if t.hole != nil && !t.Plants(keepHole) { // what looks open may have its marker in there, and the segment may never be repaired
		bound = max(bound, min(t.hole.segment.end, high))
	}
	return bound
}

// decidedLocked is the last stable offset by the producer table alone. What is below the log start was decided when the start
// rose, though this replica's high watermark may not say so yet.
func (t *Transactions) decidedLocked(high kafka.Offset) kafka.Offset {
	markersBelow := high
	if t.Plants(trustMarker) {
		markersBelow = t.l.mu.end
	}
	if first, ok := t.l.mu.table.FirstUnstable(markersBelow); ok {
		return min(high, max(first, t.l.mu.start))
	}
	return high
}

// Fenced is compaction.Terms.Fenced of the log's producer table.
func (t *Transactions) Fenced() map[kafka.ProducerID]kafka.ProducerEpoch {
	if !t.seen.Load() {
		return nil
	}
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	epochs := map[kafka.ProducerID]kafka.ProducerEpoch{}
	for _, p := range t.l.mu.table.Producers() {
		if p.LastOffset == kafka.NoOffset {
			epochs[p.ID] = p.Epoch
		}
	}
	return epochs
}

// Aborted is a transaction whose records a read_committed consumer leaves out: those of Producer from First to its next marker.
type Aborted struct {
	Producer kafka.ProducerID
	// First is its first batch in the segment that was read. It may have begun earlier.
	First kafka.Offset
}

// Aborted lists the aborted transactions that reach into a Range below the last stable offset. It may read the disk.
//
// After an error the Range must not be served. ErrChanged: its segment is no longer part of the log, and the caller reads again.
// *CorruptionError: an index is lost, and cannot be rebuilt before its segment is repaired.
func (t *Transactions) Aborted(rng Range) ([]Aborted, error) {
	if rng.Source == nil || !rng.transactional {
		return nil, nil
	}
	segments := t.from(rng.Source)
	if segments == nil {
		return nil, fmt.Errorf("list the aborted transactions of segment %s: %w", rng.Source.name, ErrChanged)
	}
	var found []logfile.Transaction
	if err := t.consult(rng.Source, func(x *logfile.TransactionIndex) { found = x.Within(rng.Base, rng.End) }); err != nil {
		return nil, err
	}
	var aborted []Aborted
	for _, x := range found {
		if x.Marker == kafka.NoOffset {
			var err error
			x.Commit, err = t.commits(x, segments[1:])
			if errors.Is(err, ErrUndecided) && x.First < t.l.Start() {
				continue // all of its batches are deleted, or the cleaner would have kept the marker
			}
			if err != nil {
				return nil, err
			}
		}
		if !x.Commit {
			aborted = append(aborted, Aborted{Producer: x.Producer, First: x.First})
		}
	}
	return aborted, nil
}

// from returns s and the segments behind it, nil where s is no longer part of the log. A reader of a segment that was replaced
// must not ask the present ones: the cleaner removes a marker once no segment has its records.
func (t *Transactions) from(s *Segment) []*Segment {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	segments := t.l.mu.segments
	i, _ := slices.BinarySearchFunc(segments, s.base, func(x *Segment, base kafka.Offset) int { return int(x.base - base) })
	if i == len(segments) || segments[i] != s && !t.Plants(mixSegments) {
		return nil
	}
	return segments[i:]
}

// commits finds out how a transaction ends that is open at the end of a segment. It looks no further than the marker.
func (t *Transactions) commits(open logfile.Transaction, later []*Segment) (commit bool, err error) {
	if t.Plants(oneSegment) {
		return true, nil
	}
	for _, s := range later {
		found := false
		if err := t.consult(s, func(x *logfile.TransactionIndex) { commit, found = x.FirstMarker(open.Producer) }); err != nil {
			return false, err
		}
		if found {
			return commit, nil
		}
	}
	if n := len(later); n > 0 && later[n-1] != t.l.active() { // the log has rolled or was cut meanwhile
		return false, fmt.Errorf("look for a marker in log %s: %w", t.l.dir, ErrChanged)
	}
	return false, fmt.Errorf("read the batch of producer %d at offset %d of log %s: %w", open.Producer, open.First, t.l.dir, ErrUndecided)
}
