package log

import (
	"path"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// A crash loses the times of the last appends. Retention substitutes the time of the recovery, which is a safe
// upper bound. Deciding whether a leader could have lost these records in a crash needs a lower bound instead,
// which is derived from the last time at which the previous process was known to run.

// LastRun is what the data directory knows about the previous broker process. The zero value means that nothing is
// known.
type LastRun struct {
	RanAt           kafka.Timestamp // a time, on the clock for append times, at which that process was still running
	CheckpointEvery time.Duration
}

// LastAppend returns a lower bound, by the brokers' clocks, for the time at which the last record was appended. If
// a crash lost that time and nothing is known about the previous process, the result is the time of the recovery.
func (a Ages) LastAppend() kafka.Timestamp {
	l := a.l
	recovered := logfile.ReadRecovered(l.fsys, l.dir, l.key)
	l.mu.Lock()
	defer l.mu.Unlock()
	at := floorSegment(l.mu.segments, l.mu.end-1).lastAppend
	if a.isOfLastRecordLocked(recovered) {
		return min(at, recovered.Last) // the leader may have sent an earlier time
	}
	return at
}

func (a Ages) isOfLastRecordLocked(d Dates) bool {
	epoch, _ := a.l.mu.epochs.At(a.l.mu.end - 1)
	return d.IsKnown() && d.End == a.l.mu.end && d.Epoch == epoch
}

// noteRecovered stores a lower bound for the time of the last append, after recovery has dated that append with the
// current time. After the next checkpoint the substituted time looks like a real one, so a later start could not
// compute the bound.
func (a Ages) noteRecovered(replay *Replay) error {
	l, last := a.l, replay.LastRun
	// keep the more accurate bound that an earlier recovery stored
	if last.RanAt == 0 || a.isOfLastRecordLocked(logfile.ReadRecovered(l.fsys, l.dir, l.key)) {
		return nil
	}
	// The first checkpoint after an append stores the recovery point, and the second checkpoint at the latest
	// stores the append time; see CheckpointLightly.
	checkpoints := int64(2)
	if replay.RecoveryPoint < l.mu.end {
		checkpoints = 1
	}
	earliest := last.RanAt - kafka.Timestamp(checkpoints*last.CheckpointEvery.Milliseconds())
	epoch, _ := l.mu.epochs.At(l.mu.end - 1)
	d := Dates{Base: l.mu.end - 1, End: l.mu.end, Epoch: epoch, First: earliest, Last: earliest}
	// Ignore a full disk, so that the log still opens. Without the file, a tail that a crash explains may merely be
	// reported as lost.
	err := writePlain(l.fsys, path.Join(l.dir, logfile.NameRecovered), logfile.EncodeRecovered(l.key, d))
	if err != nil && !harmless(err) {
		return err
	}
	return nil
}
