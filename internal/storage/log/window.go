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
// window on disk never speaks of batches that a crash takes away, unless they are deleted.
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
// is lost or torn costs the next start a longer read. Only those up to the log start are
// durable, because no read can replace them. The caller has the turn.
func (l *Log) writeWindows(windows []encodedWindow) error {
	for _, w := range windows {
		if w.snapshot != nil {
			if err := writePlain(l.fsys, logfile.Path(l.dir, w.end, logfile.SuffixSnapshot), w.snapshot); err != nil {
				return err
			}
			l.disk.snapshots = insertOffset(l.disk.snapshots, w.end)
		}
		write := writePlain
		if w.end <= l.disk.bounds.Start {
			write = vfs.WriteFile
		}
		if err := write(l.fsys, logfile.Path(l.dir, w.end, logfile.SuffixWindow), w.window); err != nil {
			return err
		}
		l.disk.windows = insertOffset(l.disk.windows, w.end)
	}
	return nil
}

// Recovery drops a segment as soon as the next one begins at or below the log start, and would then forget its producers. So the
// window at a segment's base is made durable before the log start reaches that segment, and before a segment begins at the
// log start. A full disk is no error in either case, because it must not prevent a deletion.

// syncWindowFor is called before the log start is raised to `start`. The caller has the turn.
func (l *Log) syncWindowFor(start kafka.Offset) error {
	l.mu.Lock()
	l.mu.nextStart = start
	base, oldStart := floorSegment(l.mu.segments, start).base, l.mu.start
	l.mu.Unlock()
	if base <= oldStart {
		return nil
	}
	return l.unlessHarmless(l.syncWindowAt(base))
}

// AllowRoll lets a log roll whose records are all deleted. Until then, it continues its active segment. Trims do not do this
// themselves, because they are much more frequent than rolls. AllowRoll waits for the disk only if it has something to store.
func (l *Log) AllowRoll() error {
	if !l.PostponesRoll() {
		return nil
	}
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	return l.allowRoll()
}

// allowRoll is AllowRoll for a caller that has the turn.
func (l *Log) allowRoll() error {
	end := l.End()
	if !l.PostponesRoll() {
		return nil
	}
	if err := l.unlessHarmless(l.syncWindowAt(end)); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.rollsAt = end
	return nil
}

// PostponesRoll reports whether a roll has to wait for AllowRoll, or for the next record.
func (l *Log) PostponesRoll() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	end := l.mu.end
	return (l.mu.start == end || l.mu.nextStart == end) && l.mu.rollsAt != end && l.activeLocked().base < end &&
		l.StoresChecksums() && l.mu.table.HasBatchBelow(end)
}

func (l *Log) unlessHarmless(err error) error {
	if err != nil && !harmless(err) {
		return l.broken(err)
	}
	return nil
}

// storeDeletedBatches makes the remembered batches below the log start durable, in a window without open transactions. It returns
// that window's offset, or NoOffset if there is nothing to store. The caller has the turn.
func (l *Log) storeDeletedBatches() (kafka.Offset, error) {
	l.mu.Lock()
	at := l.mu.table.BatchBase(l.mu.start) // A replay must still get a batch that a trim has split.
	if !l.StoresChecksums() || !l.mu.table.HasBatchBelow(at) {
		l.mu.Unlock()
		return kafka.NoOffset, nil
	}
	deleted := l.producersToEncodeLocked().Below(at)
	l.mu.windows = slices.DeleteFunc(l.mu.windows, func(w encodedWindow) bool { return w.end == at })
	l.mu.Unlock()
	return at, l.replaceWindow(at, deleted)
}

// syncWindowAt makes the window durable at a batch boundary that the log start is about to reach or pass. Its batches need not be
// synced, because they are deleted.
func (l *Log) syncWindowAt(at kafka.Offset) error {
	l.mu.Lock()
	isNeeded := l.StoresChecksums() && l.mu.table.HasBatchBelow(at)
	if isNeeded && at == l.mu.end && at != l.activeLocked().base {
		l.encodeWindowLocked(false)
	}
	isAt := func(w encodedWindow) bool { return w.end == at }
	pending := slices.DeleteFunc(slices.Clone(l.mu.windows), func(w encodedWindow) bool { return !isAt(w) })
	l.mu.Unlock()
	if !isNeeded {
		return nil
	}
	if len(pending) == 0 {
		if _, err := l.readWindow(at); err != nil { // It was dropped from memory, or a crash has lost it.
			l.mu.Lock()
			pending = []encodedWindow{{end: at, window: l.producersToEncodeLocked().Below(at).EncodeWindow()}}
			l.mu.Unlock()
		}
	}
	if err := l.writeWindows(pending); err != nil {
		return err
	}
	l.mu.Lock()
	l.mu.windows = slices.DeleteFunc(l.mu.windows, isAt)
	l.mu.Unlock()
	if err := syncFile(l.fsys, logfile.Path(l.dir, at, logfile.SuffixWindow)); err != nil {
		return err
	}
	return l.fsys.SyncDir(l.dir)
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
// segment, and so does the last one up to the log start; see ForgetBelow and storeDeletedBatches.
// The caller has the turn.
func (l *Log) pruneWindows() error {
	l.mu.Lock()
	bases := make([]kafka.Offset, len(l.mu.segments))
	for i, s := range l.mu.segments {
		bases[i] = s.base
	}
	start := l.mu.start
	l.mu.Unlock()
	keep := func(list []kafka.Offset, i int) bool {
		if len(list)-i <= windowsKept || list[i] <= start && start < list[i+1] {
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
	for _, end := range slices.Backward(l.disk.windows) {
		if end > limit || end < first {
			continue
		}
		if t, err := l.readWindow(end); err == nil {
			return t, unreadable
		}
		unreadable = append(unreadable, logfile.Path(l.dir, end, logfile.SuffixWindow))
	}
	return producer.NewAt(first), unreadable
}

// readWindow returns the stored table that reflects the log up to an offset.
func (l *Log) readWindow(end kafka.Offset) (*producer.Table, error) {
	b, err := vfs.ReadSmall(l.fsys, logfile.Path(l.dir, end, logfile.SuffixWindow), logfile.WindowTableMax)
	if err != nil {
		return nil, err
	}
	t, err := producer.DecodeWindow(b, l.now())
	if err == nil && t.End() != end {
		err = fmt.Errorf("the producer state with the name %d is for offset %d", end, t.End())
	}
	return t, err
}
