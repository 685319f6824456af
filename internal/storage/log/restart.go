package log

import (
	"fmt"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// RestartBelow empties the log and restarts it at the offset `to`, which must be below the log start offset. In
// other respects it behaves like TruncateSuffix. Records below the old log start offset are not made visible again,
// because they are not known to be complete.
func (l *Log) RestartBelow(to kafka.Offset) error {
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	start, segments := l.mu.start, l.mu.segments
	l.mu.Unlock()
	invariant.Check(to >= 0 && to < start, "log %s begins anew at %d, below its start %d", l.dir, to, start)
	if to >= segments[0].base {
		if err := l.truncateSuffix(permit.FromScratch, segments, to); err != nil {
			return fmt.Errorf("truncate log %s to %d: %w", l.dir, to, err)
		}
		return nil
	}
	allowed, err := l.grant(permit.FromScratch, start, l.End())
	if err != nil {
		return err
	}
	l.disk.cutAge = 0
	err = l.restartAt(allowed, logfile.Bounds{Start: to, Cut: to, Cutting: true}, l.now())
	if err == nil {
		l.disk.cutAge = 0
		err = l.storeBounds(logfile.Bounds{Start: to, Cut: to})
	}
	if err != nil {
		l.restartFailed(to, err)
		return fmt.Errorf("truncate log %s to %d: %w", l.dir, to, err)
	}
	return nil
}

// restartFailed takes the log offline after a failed reset. The exception is a full disk before the new start is
// stored, because the log then still has all its records.
func (l *Log) restartFailed(to kafka.Offset, err error) {
	if !harmless(err) || l.disk.bounds.Start == to {
		l.fail(err)
	}
}

// TruncatePrefix raises the log start offset to `to`, and immediately removes the segments below it. If `to` is
// above the log end offset, the log is emptied and restarts at `to`, as a follower or Raft log needs when it is too
// far behind. The change is durable on return. An offset at or below the log start offset changes nothing.
func (l *Log) TruncatePrefix(to kafka.Offset) error {
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	start, end := l.mu.start, l.mu.end
	n := 0
	for _, s := range l.mu.segments[:len(l.mu.segments)-1] {
		if s.end <= to {
			n++
		}
	}
	l.mu.Unlock()
	now := l.now()
	if to <= start {
		return nil
	}
	allowed, err := l.grant(permit.StartRaised, start, min(to, end))
	if err != nil {
		return err
	}
	if to <= end {
		return l.dropPrefix(allowed, n, now)
	}
	if err := l.restartAt(allowed, logfile.Bounds{Start: to, Cut: l.disk.bounds.Cut}, now); err != nil {
		l.restartFailed(to, err)
		return fmt.Errorf("truncate log %s up to %d: %w", l.dir, to, err)
	}
	return nil
}

// restartAt removes all segments and restarts the log at b.Start, which must be above the log end offset or below
// every segment.
func (l *Log) restartAt(allowed permit.Permit, b logfile.Bounds, now kafka.Timestamp) error {
	to := b.Start
	if err := l.markDirty(0); err != nil {
		return err
	}
	if err := l.removeEpochs(); err != nil { // After a crash, its last epoch would seem to reach up to the new start.
		return err
	}
	table, err := l.storeBoundsAndTable(allowed, b)
	if err != nil {
		return err
	}
	next, err := l.openNew(to)
	if err != nil {
		return err
	}
	l.mu.Lock()
	gone := l.exchangeLocked(0, len(l.mu.segments), next)
	l.mu.start, l.mu.end = to, to
	l.mu.epochs, l.mu.epochHistory, l.mu.windows = nil, nil, nil
	l.transactions.installLocked(table, nil)
	l.forgetPlacesLocked()
	l.hollows.truncateLocked(0)
	l.mu.Unlock()
	if err := l.markDeleted(allowed, gone, now); err != nil {
		return err
	}
	if err := l.storeManifest(); err != nil {
		return err
	}
	if err := l.removeTables(to); err != nil {
		return err
	}
	l.disk.pointSaved = false
	p := l.capture()
	if err := l.storeTruncated(p); err != nil {
		return err
	}
	return l.storeExpendable(p)
}
