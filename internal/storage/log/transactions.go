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

// ErrUndecided means that records were read for a read_committed consumer, but the log has no marker for their
// transaction.
var ErrUndecided = errors.New("the log has no marker for its transaction")

// Transactions holds the transaction state of a log. It provides the last stable offset and the lists of aborted
// transactions.
type Transactions struct {
	plant.None[mutant]
	l      *Log
	mutant mutant
	// seen is false as long as no transaction can hold back the last stable offset. LastStable then needs no lock.
	seen atomic.Bool
	hole *hole // corruption that the producer table skipped among transactions, or nil; guarded by Log.mu
	// hidden is the hole, or else corruption that the producer table skipped in a segment without transactions. It is
	// written under Log.mu, and read without it on every append.
	hidden atomic.Pointer[hole]
}

// Transactions returns the transaction state of the log.
func (l *Log) Transactions() *Transactions { return &l.transactions }

// LastStable returns the last stable offset for the high watermark `high`. A transaction counts as open until its
// marker is below the high watermark. The caller must hold the writer's lock.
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

// Retainable returns how far retention may raise the log start offset, given the high watermark. The limit is the
// start of the oldest open transaction.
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
	// a transaction that looks open may have its marker in the corrupt segment, which may never be repaired
	if t.hole != nil && !t.Plants(keepHole) {
		bound = max(bound, min(t.hole.segment.end, high))
	}
	return bound
}

// decidedLocked returns the last stable offset according to the producer table alone. The result is not held below
// the log start offset: transactions there had ended when that offset was raised, even if this replica's high
// watermark does not show it yet.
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

// Fenced returns the current epoch of each producer whose epoch was bumped by a marker and that has written nothing
// since. Compaction uses the result as Params.Fenced.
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

// Aborted identifies an aborted transaction. A read_committed consumer skips the records of Producer from the
// offset First up to the producer's next marker.
type Aborted struct {
	Producer kafka.ProducerID
	// First is the offset of the transaction's first batch in the segment that was read. The transaction may have
	// begun in an earlier segment.
	First kafka.Offset
}

// Aborted lists the aborted transactions that overlap a Range, which must lie below the last stable offset. The
// call may read from disk.
//
// After an error the Range must not be served. ErrChanged means that the segment has left the log, and the caller
// should read again. A *CorruptionError means that a transaction index is lost and cannot be rebuilt until its
// segment is repaired.
func (t *Transactions) Aborted(rng Range) ([]Aborted, error) {
	if rng.Source == nil || !rng.transactional {
		return nil, nil
	}
	segments := t.segmentsFrom(rng.Source)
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
				continue // all batches of the transaction are deleted, or else compaction would have kept its marker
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

// segmentsFrom returns s and all later segments, or nil if s has left the log. A reader of a replaced segment must
// not consult the current segments, because compaction removes a marker once no segment has the transaction's
// records.
func (t *Transactions) segmentsFrom(s *Segment) []*Segment {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	segments := t.l.mu.segments
	i, _ := slices.BinarySearchFunc(segments, s.base, func(x *Segment, base kafka.Offset) int { return int(x.base - base) })
	if i == len(segments) || segments[i] != s && !t.Plants(mixSegments) {
		return nil
	}
	return segments[i:]
}

// commits reports whether a transaction that is open at the end of one segment was committed. It searches the later
// segments only as far as the transaction's marker.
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
	if n := len(later); n > 0 && later[n-1] != t.l.active() { // the log was rolled or truncated during the search
		return false, fmt.Errorf("look for a marker in log %s: %w", t.l.dir, ErrChanged)
	}
	return false, fmt.Errorf("read the batch of producer %d at offset %d of log %s: %w", open.Producer, open.First, t.l.dir, ErrUndecided)
}
