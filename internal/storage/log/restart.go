package log

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
	"holdfast/internal/storage/producer"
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
	if err := l.restartAt(allowed, logfile.Bounds{Start: to, Cut: to, Cutting: true}, l.now()); err != nil {
		return fmt.Errorf("truncate log %s to %d: %w", l.dir, to, err)
	}
	l.disk.cutAge = 0
	if err := l.storeBounds(logfile.Bounds{Start: to, Cut: to}); err != nil {
		l.fail(err)
		return fmt.Errorf("truncate log %s to %d: %w", l.dir, to, err)
	}
	return nil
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
		return fmt.Errorf("truncate log %s up to %d: %w", l.dir, to, err)
	}
	return nil
}

// Restart empties the log and restarts it at the offset `to`, which must be at or above the log end offset. It keeps nothing
// that was derived from its records. The change is durable on return.
func (l *Log) Restart(to kafka.Offset) error {
	if to > l.End() {
		return l.TruncatePrefix(to)
	}
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	invariant.Check(to == l.End(), "log %s begins anew at %d, below its end %d", l.dir, to, l.End())
	if err := l.allowRoll(); err != nil {
		return err
	}
	if err := l.Roll(); err != nil { // With a segment at `to`, recovery drops the older ones as soon as the new start is stored.
		return err
	}
	allowed, err := l.grant(permit.StartRaised, l.Start(), to)
	if err != nil {
		return err
	}
	if err := l.restartAt(allowed, logfile.Bounds{Start: to, Cut: l.disk.bounds.Cut}, l.now()); err != nil {
		return fmt.Errorf("restart log %s at %d: %w", l.dir, to, err)
	}
	return nil
}

// ForgetBelow drops the producer state and the epochs that the log has derived from its records below an offset, which must be
// below the log end offset. The caller raises the log start to that offset next, which makes the change durable. Only the log's
// writer may call it.
func (l *Log) ForgetBelow(start kafka.Offset) error {
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	l.mu.windows, l.mu.epochHistory = nil, l.mu.epochHistory.CutPrefix(start)
	l.mu.Unlock()
	err := l.removeTables(start)
	if err == nil { // No replay begins below this window any more.
		err = l.replaceWindow(start, producer.NewAt(start))
	}
	if err == nil {
		err = l.reloadTable(l.End())
	}
	if err != nil {
		return l.broken(err)
	}
	return nil
}

// inheritance is what a log that restarts at `start` knows about the records below that offset.
type inheritance struct {
	start     kafka.Offset
	producers *producer.Table // producers is nil if there are none.
	epochs    logfile.Epochs
}

// Inherit sets the producer state and the epoch history with which the log next restarts at the offset `start`. They are the
// results of ProducersBelow and EpochsUpTo for that offset, and may be empty.
func (l *Log) Inherit(start kafka.Offset, producers, epochs []byte) (err error) {
	x := inheritance{start: start}
	if len(producers) > 0 {
		if x.producers, err = producer.DecodeWindow(producers, l.now()); err != nil {
			return fmt.Errorf("decode the leader's producer state: %w", err)
		}
		if x.producers.End() != start {
			return fmt.Errorf("the leader's producer state is for offset %d, but its log starts at %d", x.producers.End(), start)
		}
	}
	if len(epochs) > 0 {
		if x.epochs, err = logfile.DecodeEpochs(epochs); err != nil {
			return fmt.Errorf("decode the leader's epochs: %w", err)
		}
		if len(x.epochs.CutSuffix(start+1)) != len(x.epochs) {
			return fmt.Errorf("the leader's epochs reach beyond its log start %d", start)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.inherited = x
	return nil
}

// takeInheritance returns what Inherit has set for an offset, and forgets it.
func (l *Log) takeInheritance(start kafka.Offset) inheritance {
	l.mu.Lock()
	defer l.mu.Unlock()
	x := l.mu.inherited
	l.mu.inherited = inheritance{}
	if x.start != start {
		return inheritance{start: start}
	}
	return x
}

// restartAt removes all records and restarts the log at b.Start. That offset must be above the log end offset, below every
// segment, or the base of an empty active segment.
//
// The old epochs go first and the inherited ones come last, because epochs prove to a leader that all else is right. The
// inherited producers are stored before the bounds, so that no crash leaves the new start without them.
//
// After an error the log is offline. The exception is a full disk before the bounds are stored, because the log then still has
// all its records.
func (l *Log) restartAt(allowed permit.Permit, b logfile.Bounds, now kafka.Timestamp) error {
	inherited := l.takeInheritance(b.Start)
	err := l.beginRestart(allowed, b, inherited.producers)
	if harmless(err) {
		return err
	}
	if err == nil {
		err = l.finishRestart(allowed, inherited, now)
	}
	if err != nil {
		l.fail(err)
	}
	return err
}

// beginRestart stores the bounds of a restart, after what must precede them.
func (l *Log) beginRestart(_ permit.Permit, b logfile.Bounds, producers *producer.Table) error {
	if err := l.markDirty(0); err != nil {
		return err
	}
	if err := l.removeEpochs(); err != nil {
		return err
	}
	if err := l.replaceWindow(b.Start, producers); err != nil {
		return err
	}
	err := l.storeBounds(b)
	if err != nil {
		_ = l.removeTables(l.End()) // The log may continue from its old end, and then writes its own tables above it.
	}
	return err
}

// finishRestart does what the stored bounds promise.
func (l *Log) finishRestart(allowed permit.Permit, inherited inheritance, now kafka.Timestamp) error {
	to := inherited.start
	next := l.active()
	isNew := next.base != to
	if isNew {
		var err error
		if next, err = l.openNew(to); err != nil {
			return err
		}
	}
	l.mu.Lock()
	var gone []*Segment
	if isNew {
		gone = l.exchangeLocked(0, len(l.mu.segments), next)
	} else {
		gone = l.exchangeLocked(0, len(l.mu.segments)-1)
	}
	l.mu.start, l.mu.end, l.mu.windows, l.mu.rollsAt = to, to, nil, 0
	l.mu.given = l.mu.given.CutSuffix(to)
	l.setEpochsLocked(inherited.epochs)
	l.transactions.installLocked(cmp.Or(inherited.producers, producer.NewAt(to)), nil, nil)
	l.forgetPlacesLocked()
	l.hollows.truncateLocked(0)
	l.mu.Unlock()
	if err := l.markDeleted(allowed, gone, now); err != nil {
		return err
	}
	if err := l.storeManifest(); err != nil {
		return err
	}
	if err := l.removeTablesExcept(to); err != nil {
		return err
	}
	l.disk.pointSaved = false
	p := l.capture()
	if err := l.storeTruncated(p); err != nil {
		return err
	}
	return l.storeExpendable(p)
}

// replaceWindow makes a table the durable producer state at an offset. With nil it removes that state, because the log may
// have had other records below the offset.
func (l *Log) replaceWindow(at kafka.Offset, table *producer.Table) (err error) {
	if table != nil {
		if err := vfs.WriteFile(l.fsys, logfile.Path(l.dir, at, logfile.SuffixWindow), table.EncodeWindow()); err != nil {
			return err
		}
		l.disk.windows = insertOffset(l.disk.windows, at)
		return nil
	}
	if !slices.Contains(l.disk.windows, at) {
		return nil
	}
	isOther := func(list []kafka.Offset, i int) bool { return list[i] != at }
	if l.disk.windows, err = l.prune(l.disk.windows, logfile.SuffixWindow, isOther); err != nil {
		return err
	}
	return l.fsys.SyncDir(l.dir)
}

// removeTablesExcept deletes all stored producer state but the window at one offset.
func (l *Log) removeTablesExcept(at kafka.Offset) (err error) {
	if err := l.forgetChecksumsAbove(0); err != nil {
		return err
	}
	isKept := func(list []kafka.Offset, i int) bool { return list[i] == at }
	if l.disk.windows, err = l.prune(l.disk.windows, logfile.SuffixWindow, isKept); err != nil {
		return err
	}
	l.disk.snapshots, err = l.prune(l.disk.snapshots, logfile.SuffixSnapshot, func([]kafka.Offset, int) bool { return false })
	return err
}
