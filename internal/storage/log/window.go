package log

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// encodedWindow is the producer table at one offset, on its way to disk. The
// next checkpoint writes it, after it has synced what the table reflects: a
// window on disk never speaks of batches that a crash takes away.
type encodedWindow struct {
	end      kafka.Offset
	window   []byte // ours: everything
	snapshot []byte // Kafka's, at the base of a segment; nil elsewhere
}

// pendingWindowsMax bounds the memory of windows between checkpoints. When there
// are more, the oldest is dropped: it would only have made a cut cheaper.
const pendingWindowsMax = 8

// encodeWindowLocked encodes the producer table for the next checkpoint. A
// segment's base gets Kafka's file too.
func (l *Log) encodeWindowLocked(atBase bool) {
	if l.transactions.hole != nil || l.transactions.skipped != nil { // a start must not forget what the table has missed
		l.mu.sinceWindow = 0
		return
	}
	w := encodedWindow{end: l.mu.end, window: l.producersToEncodeLocked().EncodeWindow()}
	if atBase {
		w.snapshot = l.mu.table.Encode(l.mu.end)
	}
	if n := len(l.mu.windows); n > 0 && l.mu.windows[n-1].end == w.end {
		l.mu.windows = l.mu.windows[:n-1]
	}
	l.mu.windows = append(l.mu.windows, w)
	if len(l.mu.windows) > pendingWindowsMax {
		l.mu.windows = slices.Clone(l.mu.windows[1:])
	}
	l.mu.sinceWindow, l.mu.dropped = 0, 0
}

// writeWindows puts windows on disk, unsynced: each has a checksum, and one that
// is lost or torn costs the next start a longer read. The caller has the turn.
func (l *Log) writeWindows(windows []encodedWindow) error {
	for _, w := range windows {
		if w.snapshot != nil {
			if err := writePlain(l.fsys, logfile.Path(l.dir, w.end, logfile.SuffixSnapshot), w.snapshot); err != nil {
				return err
			}
			l.disk.snapshots = insertOffset(l.disk.snapshots, w.end)
		}
		if err := writePlain(l.fsys, logfile.Path(l.dir, w.end, logfile.SuffixWindow), w.window); err != nil {
			return err
		}
		l.disk.windows = insertOffset(l.disk.windows, w.end)
	}
	return nil
}

// syncWindowFor makes the window at the base of the segment with the offset `start` durable, before the log starts there. The
// next recovery drops the earlier segments, and would otherwise forget their producers after a crash. A full disk is no error,
// because it must not prevent a deletion. The caller has the turn.
func (l *Log) syncWindowFor(start kafka.Offset) error {
	if !l.StoresChecksums() {
		return nil
	}
	l.mu.Lock()
	base := l.mu.segments[0].base
	for _, s := range l.mu.segments {
		if s.base <= start {
			base = s.base
		}
	}
	isNeeded := base > l.mu.start && l.mu.table.HasBatchBelow(base)
	pending := slices.DeleteFunc(slices.Clone(l.mu.windows), func(w encodedWindow) bool { return w.end != base })
	l.mu.Unlock()
	if !isNeeded {
		return nil
	}
	err := l.writeWindows(pending) // Its batches need not be synced, because they are deleted next.
	if err == nil && slices.Contains(l.disk.windows, base) {
		l.mu.Lock()
		l.mu.windows = slices.DeleteFunc(l.mu.windows, func(w encodedWindow) bool { return w.end == base })
		l.mu.Unlock()
		err = syncFile(l.fsys, logfile.Path(l.dir, base, logfile.SuffixWindow))
	}
	if err != nil && !harmless(err) {
		return l.broken(err)
	}
	return nil
}

func syncFile(fsys vfs.FS, name string) error {
	f, err := fsys.OpenFile(name, vfs.Write)
	if err != nil {
		return err
	}
	return errors.Join(f.SyncData(), f.Close())
}

// writePlain replaces a file without making it durable.
func writePlain(fsys vfs.FS, name string, content []byte) error {
	f, err := fsys.OpenFile(name, vfs.Write|vfs.Create|vfs.Truncate)
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	_, err = f.WriteAt(content, 0)
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

func insertOffset(sorted []kafka.Offset, o kafka.Offset) []kafka.Offset {
	i, found := slices.BinarySearch(sorted, o)
	if found {
		return sorted
	}
	return slices.Insert(sorted, i, o)
}

// windowsKept is how many of the newest windows stay, whatever they are.
const windowsKept = 4

// pruneWindows removes windows that no cut will need: those strictly inside
// segments, but for the newest ones. Those at segment bases stay with their
// segment. The caller has the turn.
func (l *Log) pruneWindows() error {
	l.mu.Lock()
	bases := make([]kafka.Offset, len(l.mu.segments))
	for i, s := range l.mu.segments {
		bases[i] = s.base
	}
	l.mu.Unlock()
	keep := func(list []kafka.Offset, i int) bool {
		if len(list)-i <= windowsKept {
			return true
		}
		_, atBase := slices.BinarySearch(bases, list[i])
		return atBase // Even below the log start, because only the first one has the producers of deleted segments.
	}
	var err error
	if l.disk.windows, err = l.prune(l.disk.windows, logfile.SuffixWindow, keep); err != nil {
		return err
	}
	l.disk.snapshots, err = l.prune(l.disk.snapshots, logfile.SuffixSnapshot, keep)
	return err
}

func (l *Log) prune(list []kafka.Offset, suffix string, keep func([]kafka.Offset, int) bool) ([]kafka.Offset, error) {
	var kept []kafka.Offset
	for i, end := range list {
		if keep(list, i) {
			kept = append(kept, end)
			continue
		}
		if err := l.fsys.Remove(logfile.Path(l.dir, end, suffix)); err != nil {
			return list, fmt.Errorf("remove producer snapshot: %w", err)
		}
	}
	return kept, nil
}

// loadTable returns the newest readable table at or below limit, and the offset
// up to which it reflects the log. Unreadable files are named in unreadable.
// Where there is none, it is the table of a log that begins at first, the base of
// the first segment: all of it has to be read. Kafka's .snapshot files would save
// that, and lack the batches before the last one, whose retries would be refused.
func (l *Log) loadTable(limit, first kafka.Offset) (t *producer.Table, unreadable []string) {
	now := l.now()
	for i := len(l.disk.windows) - 1; i >= 0; i-- {
		end := l.disk.windows[i]
		if end > limit || end < first {
			continue
		}
		name := logfile.Path(l.dir, end, logfile.SuffixWindow)
		b, err := vfs.ReadSmall(l.fsys, name, logfile.WindowTableMax)
		if err == nil {
			t, err = producer.DecodeWindow(b, now)
		}
		if err == nil && t.End() == end {
			return t, unreadable
		}
		unreadable = append(unreadable, name)
	}
	return producer.NewAt(first), unreadable
}
