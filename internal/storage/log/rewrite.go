package log

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// ErrChanged means that segments changed during an operation on them, because the log was truncated, retention
// deleted a segment, or a segment was repaired.
var ErrChanged = errors.New("the segments have changed meanwhile")

// Rewrite builds new segments that will replace closed segments. The new segments are invisible until Replace, and
// the next start removes any that a crash leaves. A Rewrite is not safe for concurrent use. All other operations on
// the log, including checkpoints, continue meanwhile.
type Rewrite struct {
	l        *Log
	old      []*Segment // the segments to be replaced, retained until the rewrite ends
	changes  []int      // the change counters of the old segments when the rewrite began
	epochs   logfile.Epochs
	next, to kafka.Offset
	epoch    kafka.LeaderEpoch    // the leader epoch of the last added batch
	isRepair bool                 // true if the old segments are corrupt, and are not read
	start    kafka.Offset         // the log start offset; set only for a repair
	own      compaction.PeerState // this log's compaction state when the rewrite began
	donor    compaction.PeerState // the compaction state of the replica that supplies the records for a repair
	gaps     Losses               // the offsets that the supplying replica has recorded as lost

	made   []*Segment // the new segments; the last is written to until it is sealed
	buffer []byte     // bytes not yet written to the last new segment
	empty  []byte
}

// rewriteChunk is the number of bytes that a Rewrite buffers before writing them to the file.
const rewriteChunk = 1 << 20

// Rewrite starts replacing the closed segments that cover exactly the offsets [from, to). It returns
// ErrChanged if the offsets are not segment boundaries. It
// returns ErrOpen if a segment is not yet sealed, and a *CorruptionError if a segment has known corruption.
func (l *Log) Rewrite(from, to kafka.Offset) (*Rewrite, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r, err := l.rewriteLocked(from, to)
	if err != nil {
		return nil, err
	}
	for _, s := range r.old {
		if w := s.woundIn(0, s.size); w != nil {
			return nil, w.rot(s)
		}
	}
	return r.holdLocked(), nil
}

func (l *Log) rewriteLocked(from, to kafka.Offset) (*Rewrite, error) {
	if err := l.usableLocked(); err != nil {
		return nil, err
	}
	first := slices.IndexFunc(l.mu.segments, func(s *Segment) bool { return s.base == from })
	after := slices.IndexFunc(l.mu.segments, func(s *Segment) bool { return s.base == to })
	if first < 0 || after <= first {
		return nil, fmt.Errorf("rewrite [%d, %d) of log %s: %w", from, to, l.dir, ErrChanged)
	}
	r := &Rewrite{l: l, old: l.mu.segments[first:after:after], epochs: l.mu.epochs, next: from, to: to, epoch: min(0, l.mu.epochs.Latest())}
	r.own = l.CompactionState()
	for _, s := range r.old {
		if !s.sealed {
			return nil, fmt.Errorf("rewrite segment %s: %w", s.name, ErrOpen)
		}
		r.changes = append(r.changes, s.changes)
	}
	return r, nil
}

func (r *Rewrite) holdLocked() *Rewrite {
	for _, s := range r.old {
		s.Retain()
	}
	return r
}

// Add appends one whole batch to the new segments. Offsets between the previous batch and this batch are filled
// with empty batches, one per leader epoch.
func (r *Rewrite) Add(batch []byte) error {
	if err := record.Verify(batch); err != nil {
		return fmt.Errorf("rewrite log %s: %w", r.l.dir, err)
	}
	h, err := record.ParseHeader(batch)
	if err != nil {
		return err
	}
	epoch, known := r.epochs.At(h.End() - 1)
	if h.BaseOffset < r.next || h.End() > r.to || known && epoch != h.LeaderEpoch {
		return fmt.Errorf("rewrite log %s: a batch [%d, %d) of epoch %d, where [%d, %d) is left and the epoch is %d: %w",
			r.l.dir, h.BaseOffset, h.End(), h.LeaderEpoch, r.next, r.to, epoch, logfile.ErrOrder)
	}
	if err := r.skipTo(h.BaseOffset); err != nil {
		return err
	}
	return r.append(batch, &h)
}

// skipTo fills the offsets up to `offset` with empty batches.
func (r *Rewrite) skipTo(offset kafka.Offset) error {
	for r.next < offset {
		end := min(offset, r.next+math.MaxInt32)
		epoch, known := r.epochs.At(r.next)
		if !known { // the records are deleted, so their leader epoch does not matter
			epoch = r.epoch
		}
		if i := slices.IndexFunc(r.epochs, func(e logfile.EpochStart) bool { return e.Start > r.next }); i >= 0 {
			end = min(end, r.epochs[i].Start)
		}
		b, err := record.AppendEmpty(r.empty[:0], r.next, end, epoch)
		if err != nil {
			return err
		}
		h, err := record.ParseHeader(b)
		if err != nil {
			return err
		}
		r.empty = b
		if err := r.append(b, &h); err != nil {
			return err
		}
	}
	return nil
}

func (r *Rewrite) append(batch []byte, h *record.Header) error {
	c := r.l.settings()
	if n := len(r.made); n > 0 {
		if s := r.made[n-1]; s.fullLocked(&c, int64(len(batch)), h.End()) {
			if err := r.finish(s); err != nil {
				return err
			}
		}
	}
	if n := len(r.made); n == 0 || r.made[n-1].closed {
		if err := r.begin(); err != nil {
			return err
		}
	}
	s := r.made[len(r.made)-1]
	s.noteBatch(h, s.size, int64(c.IndexIntervalBytes))
	if h.Attributes.Transactional() {
		s.noteTransactional(h, batch)
	}
	s.position.sums.add(batch)
	r.next, r.epoch = h.End(), h.LeaderEpoch
	if r.buffer = append(r.buffer, batch...); len(r.buffer) < rewriteChunk {
		return nil
	}
	return r.flush(s)
}

// begin creates the next new segment, with a unique file name.
func (r *Rewrite) begin() error {
	r.l.mu.Lock()
	r.l.mu.lastID++
	s := newNamed(r.l, logfile.SegmentName{Base: r.next, ID: r.l.mu.lastID})
	r.l.mu.Unlock()
	if err := s.openForWriting(true); err != nil {
		return r.l.broken(err)
	}
	r.made = append(r.made, s)
	return nil
}

func (r *Rewrite) flush(s *Segment) error {
	if _, err := s.writer().WriteAt(r.buffer, s.position.size); err != nil {
		return r.l.broken(fmt.Errorf("write segment %s: %w", s.name, err))
	}
	// one large fsync at the end would delay the journal's writes
	s.writer().StartWriteback(s.position.size, int64(len(r.buffer)))
	s.position.size += int64(len(r.buffer))
	r.buffer = r.buffer[:0]
	return nil
}

// finish makes a new segment durable, together with its indexes and sidecar file. The segment inherits the earliest
// and the latest append time of the old segments that it overlaps.
func (r *Rewrite) finish(s *Segment) error {
	if err := r.flush(s); err != nil {
		return err
	}
	r.l.mu.Lock()
	for _, old := range r.old {
		if old.base >= s.end || old.end <= s.base || old.firstAppend == kafka.NoTimestamp {
			continue
		}
		if s.firstAppend == kafka.NoTimestamp || old.firstAppend < s.firstAppend {
			s.firstAppend = old.firstAppend
		}
		s.lastAppend = max(s.lastAppend, old.lastAppend)
	}
	s.noteTime()
	s.closed = true
	r.l.mu.Unlock()
	if err := r.l.seal(s, r.epochs); err != nil {
		return r.l.broken(err)
	}
	return nil
}

// From returns the base offset of the first segment being replaced.
func (r *Rewrite) From() kafka.Offset { return r.old[0].base }

// Size returns the number of bytes added to the new segments so far.
func (r *Rewrite) Size() (n int64) {
	for _, s := range r.made {
		n += s.size
	}
	return n
}

// EndAt shortens the rewrite, so that the old segments from the offset `to` on stay unchanged. No batch above `to`
// may have been added. It returns ErrChanged if no old segment ended at `to`.
func (r *Rewrite) EndAt(to kafka.Offset) error {
	invariant.Check(r.next <= to, "a rewrite of log %s that has come to %d ends at %d", r.l.dir, r.next, to)
	if to == r.to {
		return nil
	}
	// compare base offsets, because a truncation changes only end offsets
	n := slices.IndexFunc(r.old, func(s *Segment) bool { return s.base == to })
	if n <= 0 {
		return fmt.Errorf("rewrite log %s up to %d: %w", r.l.dir, to, ErrChanged)
	}
	for _, s := range r.old[n:] {
		s.Release()
	}
	r.old, r.to = r.old[:n], to
	return nil
}

// Written completes the new segments, makes them durable, and returns a reader that reads their bytes back from the
// files. No batch may be added afterwards.
func (r *Rewrite) Written() (io.Reader, error) {
	if err := r.skipTo(r.to); err != nil {
		return nil, err
	}
	if last := r.made[len(r.made)-1]; !last.sealed {
		if err := r.finish(last); err != nil {
			return nil, err
		}
	}
	var files []io.Reader
	for _, s := range r.made {
		files = append(files, io.NewSectionReader(s, 0, s.size))
	}
	return io.MultiReader(files...), nil
}

// Replace swaps the new segments in for the old segments, and fills any remaining offsets with empty batches. A
// crash leaves either all old or all new segments. A reader that holds an old segment can finish its read, and
// later reads use the new segments. After an error, either the old segments are still in place or the log is
// offline. The Rewrite cannot be used again.
func (r *Rewrite) Replace() error {
	return r.replace(permit.Repaired, r.donor.Reaped > 0, func() error {
		// If tombstones were removed since the rewrite began, the new segments may contain the values that those
		// tombstones deleted.
		if now := r.l.CompactionState(); now.Reaped != r.own.Reaped || now.ReapCount != r.own.ReapCount {
			return fmt.Errorf("replace segments of log %s: %w", r.l.dir, ErrChanged)
		}
		if err := r.setCorruptAside(); err != nil {
			return err
		}
		if err := r.l.markDirty(r.old[0].base); err != nil {
			return err
		}
		return r.l.storeLedger(r.l.Ledger().Inherit(min(r.donor.SupersedeEnd, r.l.End()), min(r.donor.Reaped, r.to)))
	})
}

// prepareSwap calls `prepare`, and then stores the checksums that the swap may change.
func (r *Rewrite) prepareSwap(prepare func() error) error {
	err := prepare()
	if err == nil {
		err = r.l.storeChecksums(max(r.to, r.l.compactedEnd()))
	}
	if err != nil && !errors.Is(err, ErrChanged) {
		return r.l.broken(err)
	}
	return err
}

// replace completes the new segments and swaps them in. It calls `prepare` under the log's turn lock just before
// the swap. The parameter `reaps` is true if the swap may remove tombstones or markers from the log.
func (r *Rewrite) replace(cause permit.Cause, reaps bool, prepare func() error) error {
	defer r.Abandon()
	if _, err := r.Written(); err != nil {
		return err
	}
	l := r.l
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	at := r.oldIndexLocked()
	segments := l.mu.segments
	transactional := slices.ContainsFunc(r.old, func(s *Segment) bool { return s.transactions != nil })
	l.mu.Unlock()
	if at < 0 {
		return fmt.Errorf("replace [%d, %d) of log %s: %w", r.old[0].base, r.to, l.dir, ErrChanged)
	}
	if err := r.prepareSwap(prepare); err != nil {
		return err
	}
	allowed, err := l.grant(cause, r.old[0].base, r.to)
	if err != nil {
		return err
	}
	spared, err := l.storeDeletedBatches() // The new segments have no trace of them.
	if err != nil {
		return l.broken(err)
	}
	if transactional && !l.transactions.Plants(keepOldTables) {
		if err := l.transactions.forgetTablesBelow(r.to, spared); err != nil {
			return l.broken(err)
		}
	}
	if err := l.beginManifest(); err != nil {
		return l.broken(err)
	}
	next := manifestOf(slices.Concat(segments[:at], r.made, segments[at+len(r.old):]))
	if err := l.writeManifest(next); err != nil {
		if on, lost, readErr := logfile.ReadManifest(l.fsys, l.dir, l.key, true); lost == nil && readErr == nil &&
			slices.Equal(on, l.disk.manifest) {
			return l.broken(err)
		}
		r.made = nil // keep the new files, because the manifest on disk may already list them
		l.fail(err)
		return err
	}
	made := r.made
	r.made = nil
	l.mu.Lock()
	gone := l.exchangeLocked(at, at+len(r.old), made...)
	l.forgetPlacesLocked()
	l.mu.replaced++
	if c := l.cleaned(); reaps { // update the count under the same lock as the swap; see CompactionState
		c.reapCount++
		l.cleaning.Store(&c)
	}
	l.mu.Unlock()
	// Rename the old files immediately and durably, so that they cannot be mistaken for a part of the log after a
	// later truncation.
	err = l.markDeleted(allowed, gone, atOnce)
	if err == nil {
		err = l.fsys.SyncDir(l.dir)
	}
	if err != nil {
		l.fail(err)
	}
	return err
}

// oldIndexLocked returns the index of the first old segment in the log's segment list, or -1 if any old segment has
// changed.
func (r *Rewrite) oldIndexLocked() int {
	segments := r.l.mu.segments
	at := slices.Index(segments, r.old[0])
	if at < 0 || at+len(r.old) >= len(segments) {
		return -1
	}
	for i, s := range r.old {
		if segments[at+i] != s || s.changes != r.changes[i] || !s.sealed || s.known() != nil && !r.isRepair {
			return -1
		}
	}
	return at
}

// Abandon deletes the new segments and releases the old segments. It does nothing after Replace, and deletes no
// files if the log is closed.
func (r *Rewrite) Abandon() {
	for _, s := range r.made {
		s.retire()
		for _, suffix := range logfile.SegmentSuffixes {
			_ = removeIfThere(r.l.fsys, s.file(suffix)) // if this fails, the next start removes the file
		}
	}
	for _, s := range r.old {
		s.Release()
	}
	r.made, r.old = nil, nil
}
