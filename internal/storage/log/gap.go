package log

import (
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// ErrOpen: records are given up in closed segments only.
var ErrOpen = errors.New("the segment is still being written")

// gapBytes is about how large the gaps are that a long wound is filled with: readers fetch them.
const gapBytes = 1 << 20

// Gap is what Heal puts in the place of a wound, or of its first part, where its records are
// given up because no replica has them any more. reason is kept in it. The markers that were
// there follow it; chosen decides those that no index knows, and without it that is an *UndecidedError.
func (l *Log) Gap(w *Wound, reason string, chosen Outcome) ([]byte, error) {
	markers, err := l.transactions.markersIn(w, chosen)
	if err != nil {
		return nil, fmt.Errorf("give up [%d, %d): %w", w.From, w.To, err)
	}
	size, to := w.Size, w.To
	if parts := min(int64(w.To-w.From)/int64(len(markers)+1), (w.Size+gapBytes-1)/gapBytes); parts > 1 {
		size, to = w.Size/parts, w.From+kafka.Offset(int64(w.To-w.From)/parts)
	}
	epoch := max(l.EpochAt(to-1, 0), 0)
	b, err := encodeGap(record.Gap{Base: w.From, End: to, Epoch: epoch, Reason: reason, Size: int(size)}, markers)
	if err != nil {
		return nil, fmt.Errorf("give up [%d, %d) in %d bytes: %w", w.From, w.To, w.Size, err)
	}
	return b, nil
}

// GapsForRemake is Gap for all that is Destroyed, in as many bytes as each needs.
func (l *Log) GapsForRemake(wounds []Wound, reason string, chosen Outcome) ([][]byte, error) {
	losses, err := l.transactions.searchCorrupt(wounds, &markerSearch{chosen: chosen, mayGrow: true})
	if err != nil {
		return nil, err
	}
	gaps := make([][]byte, len(wounds))
	for i, w := range wounds {
		var markers []lostMarker
		if losses != nil {
			markers = losses[i].markers
		}
		g := record.Gap{Base: w.From, End: w.To, Epoch: max(l.EpochAt(w.To-1, 0), 0), Reason: reason, Size: len(markers) * markerSize}
		if int(w.To-w.From) > len(markers) {
			g.Size += record.GapMin + len(reason) + 2 // two lengths may take another byte
		}
		if gaps[i], err = encodeGap(g, markers); err != nil {
			return nil, fmt.Errorf("give up [%d, %d): %w", w.From, w.To, err)
		}
	}
	return gaps, nil
}

// holdsGap reports whether one of the whole batches in b is a gap, or a marker that was lost.
func holdsGap(b []byte) bool {
	for len(b) > 0 {
		h, err := record.ParseHeader(b)
		if err != nil || h.Size() > len(b) {
			return false
		}
		if h.IsGap() || isRewritten(&h) {
			return true
		}
		b = b[h.Size():]
	}
	return false
}

// forgetShape removes the files that say where the batches of s are and what its bytes add up
// to: they will not be true. Until a checkpoint has made them anew a start reads the segment.
// The caller has the turn.
func (l *Log) forgetShape(s *Segment) error {
	l.transactions.read(s) // its file goes only when the markers that it knows are in the gap
	for _, suffix := range [...]string{logfile.SuffixSidecar, logfile.SuffixIndex, logfile.SuffixTimeIndex} {
		if err := removeIfThere(l.fsys, s.file(suffix)); err != nil {
			return err
		}
	}
	return l.fsys.SyncDir(l.dir)
}

// learnShape finds out where the batches of s are. It is closed, and gets its sidecar
// with the next checkpoint. The caller has the turn.
func (l *Log) learnShape(s *Segment) error {
	l.mu.Lock()
	size, end := s.size, s.end
	l.mu.Unlock()
	if err := s.reopenForWriting(); err != nil {
		return err
	}
	s.complete.Store(false)
	s.position.size, s.position.allocated, s.position.reserved = size, size, false
	l.forgetSums(s, size)
	fresh, whole, err := l.reindex(s, size, end)
	if _, rot := errors.AsType[*CorruptionError](err); rot {
		err = nil // there is more to be mended: readers find their way without
	}
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.recent.clear()
	l.mu.cursors.clear()
	s.revokeAll()
	s.sealed = false
	s.index = l.unstored(entries{fresh.index.offsets.tail, fresh.index.times.tail})
	if whole && len(s.known()) == 0 { // otherwise a repair may bring back a newer record, which retention has to count
		s.maxTimestamp, s.maxLast = fresh.maxTimestamp, fresh.maxLast
	}
	return nil
}

// SealClosed follows gaps. Until then a start reads all of their segment, and takes a wound that is left for the end of the log.
func (l *Log) SealClosed() error {
	l.takeTurn()
	defer l.endTurn()
	return l.sealClosed()
}
