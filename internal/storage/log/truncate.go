package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// TruncateSuffix removes every batch that does not end at or below to. It is
// durable when it returns: no crash brings the batches back. Before the call, the
// caller has made a Checkpoint and then a fence durable in the journal, in this
// order: a fence kills entries below to as well. It appends nothing meanwhile and
// reads End afterwards (below to where to was inside of a batch). Leader epochs that begin
// at or above to go too, also where no batch does. It waits for the disk.
//
// Bytes that somebody holds are cut away but never replaced: while a Range of
// the segment is held, the log goes on in a new file.
func (l *Log) TruncateSuffix(to kafka.Offset) error {
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	start, end := l.mu.start, l.mu.end
	if to >= end {
		l.cutEpochsLocked(to)
		l.changedLocked()
	}
	segments := l.mu.segments
	l.mu.Unlock()
	if to >= end {
		return nil
	}
	if to < start || to < segments[0].base {
		return fmt.Errorf("truncate log %s to %d, which starts at %d: %w", l.dir, to, start, ErrOffsetOutOfRange)
	}
	if err := l.truncateSuffix(permit.Truncated, segments, to); err != nil {
		return fmt.Errorf("truncate log %s to %d: %w", l.dir, to, err)
	}
	return nil
}

// Boundary is where TruncateSuffix would cut, once everything is in the segments: the end
// of the last batch that ends at or below to.
func (l *Log) Boundary(to kafka.Offset) (kafka.Offset, error) {
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return 0, err
	}
	l.mu.Lock()
	segments := l.mu.segments
	l.mu.Unlock()
	if to < segments[0].base {
		return 0, fmt.Errorf("truncate log %s to %d, which starts at %d: %w", l.dir, to, segments[0].base, ErrOffsetOutOfRange)
	}
	_, end, err := l.boundary(floorSegment(segments, to), to)
	if err != nil {
		return 0, fmt.Errorf("truncate log %s to %d: %w", l.dir, to, err)
	}
	return end, nil
}

func (l *Log) truncateSuffix(cause permit.Cause, segments []*Segment, to kafka.Offset) error {
	s := floorSegment(segments, to)
	position, end, err := l.boundary(s, to)
	if err != nil {
		return err
	}
	all, err := l.wholeIndex(s)
	if err != nil {
		return err
	}
	kept := entries{logfile.CutIndex(all.offsets, position), logfile.CutTimeIndex(all.times, int64(end-s.base))}
	allowed, err := l.grant(cause, end, l.End())
	if err != nil {
		return err
	}
	if err := l.markDirty(end); err != nil {
		return l.broken(err)
	}
	// From here on a crash ends in the cut: see bounds.
	if err := l.storeBounds(logfile.Bounds{Start: min(l.disk.bounds.Start, end), Cut: end, Cutting: true}); err != nil {
		return l.broken(err)
	}
	if err := l.finishSuffix(allowed, s, position, end, kept); err != nil {
		l.fail(err) // whatever it is: memory and disk differ now
		return err
	}
	return nil
}

// finishSuffix does what the bounds on disk promise. kept is what stays of the indexes of s.
func (l *Log) finishSuffix(allowed permit.Permit, s *Segment, position int64, end kafka.Offset, kept entries) error {
	s.complete.Store(false)
	l.disk.cutAge, l.disk.pointSaved = 0, false
	l.transactions.read(s) // while its file fits; else it is rebuilt
	gone, ends := l.publishCut(allowed, s, position, kept)
	if err := l.removeSuffixFiles(allowed, gone, s, end); err != nil {
		return err
	}
	if err := l.truncateFile(allowed, s, position); err != nil {
		return err
	}
	if err := l.reloadTable(end); err != nil {
		return err
	}
	if ends {
		if err := l.allowRoll(); err != nil {
			return err
		}
		if err := l.rollAtTruncation(allowed, s, position, end); err != nil {
			return err
		}
	}
	if err := l.transactions.truncateIndex(s); err != nil {
		return err
	}
	p := l.capture()
	if err := l.storeTruncated(p); err != nil {
		return err
	}
	if err := l.storeManifest(); err != nil {
		return err
	}
	if err := l.storeBounds(logfile.Bounds{Start: l.disk.bounds.Start, Cut: end}); err != nil {
		return err
	}
	err := l.storeExpendable(p)
	l.disk.cutAge = 0
	return err
}

// storeTruncated writes the part of a checkpoint without which a truncated log cannot continue. Above all that is the
// note, because the older one has a recovery point above the truncation. The new note matches no index file, so that
// recovery reads the active segment.
func (l *Log) storeTruncated(p snapshot) error {
	if err := l.storeOrRemoveEpochs(p.epochs); err != nil {
		return err
	}
	if err := l.storeGiven(p.given); err != nil {
		return fmt.Errorf("write what was given up: %w", err)
	}
	if err := l.Sync(); err != nil {
		return err
	}
	if err := logfile.WriteState(l.fsys, l.dir, l.noteOf(p, false).Encode(l.key), true); err != nil {
		return err
	}
	l.disk.point, l.disk.pointSaved = p.end, false
	return nil
}

// storeExpendable completes the checkpoint that storeTruncated began with the files that recovery can rebuild, such as
// indexes and producer tables. If the disk is full, it leaves them to the next checkpoint.
func (l *Log) storeExpendable(p snapshot) error {
	err := l.store(p, true)
	if harmless(err) {
		l.changed()
		return nil
	}
	return err
}

// boundary finds the position of the first batch of s that does not end at or
// below to, and its base offset. What is wrong on either side is passed by: behind the cut
// no other replica may have it, and the log could never follow again. Over the cut it could
// hide how much has to stay.
func (l *Log) boundary(s *Segment, to kafka.Offset) (int64, kafka.Offset, error) {
	for looks := 0; ; looks++ {
		position, end, err := l.tryBoundary(s, to)
		if err == nil || looks == looksMax || !l.takeDown(err) {
			return position, end, err
		}
	}
}

func (l *Log) tryBoundary(s *Segment, to kafka.Offset) (int64, kafka.Offset, error) {
	l.mu.Lock()
	size, index := s.size, s.index
	l.mu.Unlock()
	from, err := index.floorOffset(s, to-1)
	if err != nil {
		return 0, 0, err
	}
	l.mu.Lock()
	if to >= l.mu.start { // RestartBelow cuts before skip
		from = max(from, s.skip)
	}
	l.mu.Unlock()
	end := s.base
	for _, w := range s.known() {
		switch {
		case w.Deleted: // its offsets are not told
		case w.To <= to && w.end() > from:
			from, end = w.end(), w.To
		case w.From >= to:
			size = min(size, w.Position)
		}
	}
	w := logfile.NewWalk(s, s.name, from, size)
	defer w.Close()
	at := from
	for {
		at = w.Position
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return 0, 0, err
		}
		if h.End() > to {
			end = h.BaseOffset
			break
		}
		end = h.End()
	}
	// A wrong header would have the log end somewhere else.
	if from == size { // nothing was read
		return at, end, nil
	}
	return at, end, l.checkRead(s, from, min(at+1, size))
}

// publishCut makes the cut visible. It returns the segments after s, and whether s ends with
// the cut: somebody holds bytes of it, or it has taken the place of others, and those are
// never appended to.
func (l *Log) publishCut(allowed permit.Permit, s *Segment, position int64, kept entries) (gone []*Segment, ends bool) {
	end := allowed.From
	l.mu.Lock()
	defer l.mu.Unlock()
	gone = l.exchangeLocked(slices.Index(l.mu.segments, s)+1, len(l.mu.segments))
	l.mu.size -= s.size - position
	l.mu.end = end
	l.cutEpochsLocked(end)
	l.mu.start = min(l.mu.start, end)
	l.mu.given = l.mu.given.CutSuffix(end)
	l.forgetPlacesLocked()
	l.hollows.truncateLocked(end)
	l.mu.windows, l.mu.rollsAt = nil, 0
	s.cutLocked(position, end, l.unstored(kept))
	s.cutWoundsLocked(position)
	s.revokePages(position, logfile.SegmentBytesMax)
	return gone, s.holders.Load() > 0 || s.id != 0
}

// forgetPlacesLocked forgets where batches are, because the log was cut, and lets
// readers that are under way notice.
func (l *Log) forgetPlacesLocked() {
	l.mu.recent.clear()
	l.mu.cursors.clear()
	l.mu.cuts++
}

// cutLocked makes s an open segment that ends at position.
// The largest timestamp becomes that of the time index, which may be
// lower than what the batches after its last entry have: the entry that a later
// batch makes is then correct again, and look-ups walk from there.
func (s *segmentState) cutLocked(position int64, end kafka.Offset, index indexes) {
	s.size, s.end, s.closed, s.sealed = position, end, false, false
	s.changes++
	s.skip, s.excused = min(s.skip, position), min(s.excused, position)
	s.unsaid, s.half, s.index = nil, nil, index
	if position == 0 {
		s.firstAppend, s.lastAppend, s.transactions = kafka.NoTimestamp, kafka.NoTimestamp, nil
	}
}

// removeSuffixFiles removes, newest first, the files that speak of what was cut
// away: later segments, the sidecar and the transaction index of s, producer tables above end.
func (l *Log) removeSuffixFiles(allowed permit.Permit, gone []*Segment, s *Segment, end kafka.Offset) error {
	gone = slices.Clone(gone)
	slices.Reverse(gone)
	if err := l.markDeleted(allowed, gone, l.now()); err != nil {
		return err
	}
	for _, suffix := range [...]string{logfile.SuffixSidecar, logfile.SuffixTransactions} {
		if err := removeIfThere(l.fsys, s.file(suffix)); err != nil {
			return err
		}
	}
	if err := l.removeTables(end); err != nil {
		return err
	}
	return l.fsys.SyncDir(l.dir)
}

func removeIfThere(fsys vfs.FS, name string) error {
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove: %w", err)
	}
	return nil
}
