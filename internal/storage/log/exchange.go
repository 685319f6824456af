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

// Which segments make up a log changes in one way only: some take the place of others. Retention
// puts nothing in the place of the oldest, a cut nothing in that of the newest, a log that begins
// anew an empty segment in that of all. Each has made it durable in the bounds or in the manifest
// what counts from then on, before or after, so that a crash leaves one side or the other.

// exchangeLocked puts segments in the place of [from, to) of the log's, and returns those.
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

// openNew makes the file of a new segment that is appended to.
func (l *Log) openNew(base kafka.Offset) (*Segment, error) {
	next := newSegment(l, base)
	return next, next.openForWriting(true)
}

// dyingFile is a file of a segment that is gone. It is removed later.
type dyingFile struct {
	name    string
	due     kafka.Timestamp
	allowed permit.Permit
}

// isUnrenamed reports whether it still has the name that a new segment at its offset would have.
func (d dyingFile) isUnrenamed() bool { return !strings.HasSuffix(d.name, logfile.SuffixDeleted) }

// buryAll renames the files of segments that are no longer part of the log, in their order, and remembers to
// remove them. After an error the rest keep their names, and are removed all the same: a full disk needs just
// that. The caller has the turn.
func (l *Log) buryAll(allowed permit.Permit, gone []*Segment, due kafka.Timestamp) (failed error) {
	for _, s := range gone {
		s.gone.Store(true)
		if s.holders.Load() > 0 { // whoever holds it keeps reading: its file is opened before the name goes
			if _, err := s.open(); err == nil { // else the holder's read fails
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
			l.mu.dying = append(l.mu.dying, dyingFile{name, due, allowed})
			l.mu.Unlock()
		}
		l.removeParked(s)
		s.retire()
	}
	return failed
}

// atOnce is when the files of replaced segments are due.
const atOnce kafka.Timestamp = 0

// SweepReplaced removes the files of segments that were replaced.
func (l *Log) SweepReplaced() error {
	_, err := l.Sweep(atOnce)
	return err
}

// Sweep removes the files of deleted segments whose file.delete.delay is over
// and returns how many. A scheduler calls it.
func (l *Log) Sweep(now kafka.Timestamp) (int, error) {
	l.takeTurn()
	defer l.endTurn()
	l.mu.Lock()
	var due, later []dyingFile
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
