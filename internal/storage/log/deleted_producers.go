package log

import (
	"errors"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// This file keeps the producer state of deleted batches, so that their retries are still recognised after a crash.
//
// Recovery rebuilds that state from a window, which is the stored state at one offset, and from the batches after it. It does not
// read a segment if the next one begins at or below the log start. The window at the base of that next segment must therefore be
// durable first. There are two ways to get there: the log start reaches a segment, or a new segment begins at the log start.
// On a full disk the window stays unsynced, because a deletion must still work.

// syncWindowFor is called before the log start is raised to `start`. The caller has the turn.
func (l *Log) syncWindowFor(start kafka.Offset) error {
	l.mu.Lock()
	l.mu.nextStart = start
	base, oldStart := floorSegment(l.mu.segments, start).base, l.mu.start
	if start == l.mu.end && start == l.mu.nextBase { // The writer is creating that segment.
		base = start
	}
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
	return l.postponesRollLocked()
}

// announceRoll is called by the writer before a roll. It returns false if the roll is postponed.
func (l *Log) announceRoll() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.postponesRollLocked() {
		return false
	}
	l.mu.nextBase = l.mu.end
	return true
}

func (l *Log) postponesRollLocked() bool {
	end := l.mu.end
	return (l.mu.start == end || l.mu.nextStart == end) && l.mu.rollsAt != end && l.activeLocked().base < end &&
		l.mu.table.HasStateBelow(end)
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
	if !l.mu.table.HasStateBelow(at) {
		l.mu.Unlock()
		return kafka.NoOffset, nil
	}
	deleted := l.mu.table.Below(at)
	l.mu.windows = slices.DeleteFunc(l.mu.windows, func(w encodedWindow) bool { return w.end == at })
	l.mu.Unlock()
	return at, l.replaceWindow(at, deleted)
}

// syncWindowAt makes the window durable at a batch boundary that the log start is about to reach or pass. Its batches need not be
// synced, because they are deleted.
func (l *Log) syncWindowAt(at kafka.Offset) error {
	l.mu.Lock()
	isNeeded := l.mu.table.HasStateBelow(at)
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
			pending = []encodedWindow{{end: at, window: l.mu.table.Below(at).EncodeWindow()}}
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
