package log

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// The segment list of a log changes through one operation only, which replaces a run of segments by others.
// Retention replaces the oldest segments with nothing, truncation does the same with the newest, and a full reset
// replaces all segments with an empty one. Each caller makes the change durable in the bounds file or the manifest,
// before or after the swap, so that a crash leaves either the old or the new list.

// exchangeLocked replaces the log's segments at the indexes [from, to) with the segments `by`, and returns the
// removed segments.
func (l *Log) exchangeLocked(from, to int, by ...*Segment) (gone []*Segment) {
	gone = l.mu.segments[from:to]
	for _, s := range gone {
		l.mu.size -= s.size
	}
	for _, s := range by {
		l.mu.size += s.size
	}
	l.mu.segments = slices.Concat(l.mu.segments[:from], by, l.mu.segments[to:])
	l.changedLocked()
	return gone
}

// openNew creates a new active segment with the given base offset, and opens its file for writing.
func (l *Log) openNew(base kafka.Offset) (*Segment, error) {
	next := newSegment(l, base)
	return next, next.openForWriting(true)
}

// pendingDelete is a file of a removed segment. The file is deleted when the time `due` is reached.
type pendingDelete struct {
	name    string
	due     kafka.Timestamp
	allowed permit.Permit
}

// isUnrenamed reports whether the file still has its original name, which a new segment with the same base offset
// would also use.
func (d pendingDelete) isUnrenamed() bool { return !strings.HasSuffix(d.name, logfile.SuffixDeleted) }

// markDeleted renames the files of removed segments, in order, and schedules their deletion. After an error the
// remaining files keep their names but are still scheduled, because a full disk needs the space. The caller must
// hold the log's turn lock.
func (l *Log) markDeleted(allowed permit.Permit, gone []*Segment, due kafka.Timestamp) (failed error) {
	for _, s := range gone {
		s.gone.Store(true)
		if s.holders.Load() > 0 { // open the file before the rename, so that current readers can continue
			if _, err := s.open(); err == nil { // if the open fails, the reader's next read fails
				s.done()
			}
		}
		for _, suffix := range logfile.SegmentSuffixes {
			name := s.file(suffix)
			if failed == nil {
				switch err := allowed.Move(name, name+logfile.SuffixDeleted); {
				case errors.Is(err, fs.ErrNotExist):
					continue
				case err != nil:
					failed = fmt.Errorf("delete segment: %w", err)
				default:
					name += logfile.SuffixDeleted
				}
			}
			l.mu.Lock()
			l.mu.dying = append(l.mu.dying, pendingDelete{name, due, allowed})
			l.mu.Unlock()
		}
		l.removeParked(s)
		s.retire()
	}
	return failed
}

// atOnce is the deletion time for the files of replaced segments, which are deleted without delay.
const atOnce kafka.Timestamp = 0

// SweepReplaced deletes the files of segments that compaction or a repair has replaced.
func (l *Log) SweepReplaced() error {
	_, err := l.Sweep(atOnce)
	return err
}

// Sweep deletes the files of removed segments whose file.delete.delay.ms has passed, and returns the number of
// files. A scheduler calls it periodically.
func (l *Log) Sweep(now kafka.Timestamp) (int, error) {
	l.takeTurn()
	defer l.endTurn()
	l.mu.Lock()
	var due, later []pendingDelete
	for _, d := range l.mu.dying {
		if d.due <= now {
			due = append(due, d)
		} else {
			later = append(later, d)
		}
	}
	l.mu.dying = later
	l.mu.Unlock()
	for i, d := range due {
		if err := d.allowed.Delete(d.name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.mu.Lock()
			l.mu.dying = append(l.mu.dying, due[i:]...)
			l.mu.Unlock()
			return i, fmt.Errorf("sweep log %s: %w", l.dir, err)
		}
	}
	return len(due), nil
}
