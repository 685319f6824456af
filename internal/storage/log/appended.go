package log

import (
	"path"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// A crash takes the time of the last appends with it. Retention dates them by the recovery, which is late enough. Whether a leader
// can have lost them by a crash needs a time that is early enough, and that follows from when the last process still ran.

// LastRun is what a directory knows of the process before this one. The zero value is nothing.
type LastRun struct {
	RanAt           kafka.Timestamp // an append time at which it still ran
	CheckpointEvery time.Duration
}

// LastAppend is a time, by the brokers' clocks, before which the last record was not appended. If a crash has taken that time away
// and nothing is known of the last run, it is the time of the recovery.
func (a Ages) LastAppend() kafka.Timestamp {
	l := a.l
	recovered := logfile.ReadRecovered(l.fsys, l.dir, l.key)
	l.mu.Lock()
	defer l.mu.Unlock()
	at := floorSegment(l.mu.segments, l.mu.end-1).lastAppend
	if a.isOfLastRecordLocked(recovered) {
		return min(at, recovered.Last) // its leader may have told an earlier one
	}
	return at
}

func (a Ages) isOfLastRecordLocked(d Dates) bool {
	epoch, _ := a.l.mu.epochs.At(a.l.mu.end - 1)
	return d.IsKnown() && d.End == a.l.mu.end && d.Epoch == epoch
}

// noteRecovered stores the earliest time of the last append, which recovery has dated by its own time. The next checkpoint makes
// that date look like any other, so a later start could not tell.
func (a Ages) noteRecovered(replay *Replay) error {
	l, last := a.l, replay.LastRun
	if last.RanAt == 0 || a.isOfLastRecordLocked(logfile.ReadRecovered(l.fsys, l.dir, l.key)) { // an earlier recovery knew better
		return nil
	}
	// The first checkpoint after an append stores its recovery point, and the second its time at the latest; see CheckpointLightly.
	checkpoints := int64(2)
	if replay.RecoveryPoint < l.mu.end {
		checkpoints = 1
	}
	earliest := last.RanAt - kafka.Timestamp(checkpoints*last.CheckpointEvery.Milliseconds())
	epoch, _ := l.mu.epochs.At(l.mu.end - 1)
	d := Dates{Base: l.mu.end - 1, End: l.mu.end, Epoch: epoch, First: earliest, Last: earliest}
	// Without the file, a tail may count as lost that a crash explains. That is no reason to keep a full disk's log closed.
	err := writePlain(l.fsys, path.Join(l.dir, logfile.NameRecovered), logfile.EncodeRecovered(l.key, d))
	if err != nil && !harmless(err) {
		return err
	}
	return nil
}
