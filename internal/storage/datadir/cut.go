package datadir

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// Cut removes everything of an open log at or above to, so that no crash brings it
// back: what is in the log goes to its segments, what the journal holds above to is
// declared dead, and then the log is cut. In any other order a crash could lose what
// is below to, or bring back what is above. Nothing of the log may be submitted
// meanwhile. It waits for the disk.
func (d *Dir) Cut(l *log.Log, to kafka.Offset) error {
	if to >= l.End() {
		if err := l.TruncateSuffix(to); err != nil { // only leader epochs without a batch go
			return d.cutFailed(l, err)
		}
		return nil
	}
	// At the end of a batch: of one that goes as a whole, nothing may be left in the journal.
	err := d.fenceOff(l, func() (kafka.Offset, error) { return l.Boundary(to) })
	if err != nil {
		err = fmt.Errorf("cut %s at %d: %w", l.Dir(), to, err)
	} else {
		err = l.TruncateSuffix(to)
	}
	if err != nil {
		return d.cutFailed(l, err)
	}
	d.recut(l)
	return nil
}

// Restart empties an open log and lets it begin at start, which is at or above its end.
// Otherwise it is as Cut.
func (d *Dir) Restart(l *log.Log, start kafka.Offset) error {
	if l.CompactionState().SupersedeEnd > start { // The ledger must not speak of records that the log has never got.
		if err := l.ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.EndingAt(start) }); err != nil {
			return err
		}
	}
	from, to := l.Start(), l.End()
	err := d.beginAnew(l, start, l.Restart)
	if err == nil && from < to {
		d.o.Log.Warn("this replica had only offsets below the partition's local log start, so its records were removed",
			"topic", l.Topic(), "partition", l.Key().Partition, "from", from, "to", to, "start", start)
	}
	return err
}

// restartBelow is the same for a start that is below the log's.
func (d *Dir) restartBelow(l *log.Log, start kafka.Offset) error {
	return d.beginAnew(l, start, l.RestartBelow)
}

func (d *Dir) beginAnew(l *log.Log, start kafka.Offset, empty func(kafka.Offset) error) error {
	err := d.fenceOff(l, func() (kafka.Offset, error) { return 0, nil })
	if err != nil {
		err = fmt.Errorf("begin %s anew at %d: %w", l.Dir(), start, err)
	} else {
		err = empty(start)
	}
	if err != nil {
		return d.cutFailed(l, err)
	}
	d.recut(l)
	return nil
}

// cutFailed stops the directory where the log is offline by the failure: then a write
// or a sync has failed. A full disk is no such failure.
func (d *Dir) cutFailed(l *log.Log, err error) error {
	if l.Err() != nil {
		d.stop(err)
	}
	return err
}

// fenceOff brings the log into its segments, asks where to cut it, and declares the
// journal's part of it from there on dead.
func (d *Dir) fenceOff(l *log.Log, at func() (kafka.Offset, error)) error {
	if _, err := l.Checkpoint(); err != nil {
		return err
	}
	from, err := at()
	if err != nil {
		return err
	}
	// Not for a caller's context: see Fence.
	return d.Fence(d.ctx, l.Key(), from)
}

// recut notes that everything in the log is in its segments, and that it may end
// below the recovery point that was stored last. The log remembers that, too, until
// the next one is stored.
func (d *Dir) recut(l *log.Log) {
	end := l.End()
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.mu.logs[l]; s != nil {
		s.covered = end
		s.cuts++
	}
	d.limitPointLocked(l.Key(), end)
}
