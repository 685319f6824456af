package log

import (
	"errors"
	"path"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// A log's epoch history is its leader epochs, including some that lie below the log start. With those, a leader can still tell
// whether it ever had the records of a follower that ends there. The file of leader epochs stores the history.
//
// A history may begin late, but must have no gap, because a missing epoch makes the one before it seem longer.

// epochsBelowStart is the most epochs that a history keeps from below the log start.
const epochsBelowStart = 32

// EpochHistoryFloor is like EpochFloor, but also knows the epochs of the history that lie below the log start.
func (l *Log) EpochHistoryFloor(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.epochHistory.Floor(epoch, l.mu.end)
}

// EpochHistoryAt returns the leader epoch in which an offset below the log end was appended, or kafka.NoLeaderEpoch if the
// history does not reach back to it.
func (l *Log) EpochHistoryAt(offset kafka.Offset) kafka.LeaderEpoch {
	l.mu.Lock()
	defer l.mu.Unlock()
	epoch, _ := l.mu.epochHistory.At(offset)
	return epoch
}

// HasEpochAt reports whether the history reaches back to an offset.
func (l *Log) HasEpochAt(offset kafka.Offset) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.mu.epochHistory.At(offset)
	return ok
}

// EpochsUpTo returns the encoded history for a replica whose log begins at the offset `start`, or nil if there is none. It
// includes an epoch that begins there. The replica passes it to Inherit.
func (l *Log) EpochsUpTo(start kafka.Offset) []byte {
	l.mu.Lock()
	epochs := l.mu.epochHistory.CutSuffix(start+1).KeepBelow(start, epochsBelowStart)
	l.mu.Unlock()
	if len(epochs) == 0 {
		return nil
	}
	return epochs.Encode()
}

// setEpochsLocked replaces the history, and the epochs that follow from it.
func (l *Log) setEpochsLocked(history logfile.Epochs) {
	l.mu.epochs, l.mu.epochHistory = history.CutPrefix(l.mu.start), history
}

func (l *Log) assignEpochLocked(epoch kafka.LeaderEpoch, start kafka.Offset) {
	l.mu.epochs, _ = l.mu.epochs.Assign(epoch, start)
	l.mu.epochHistory, _ = l.mu.epochHistory.Assign(epoch, start)
}

// cutEpochsLocked drops the epochs that begin at or above `end`. A log that goes below its start loses its whole history,
// because it may continue with another one.
func (l *Log) cutEpochsLocked(end kafka.Offset) {
	if end < l.mu.start {
		l.setEpochsLocked(nil)
		return
	}
	l.setEpochsLocked(l.mu.epochHistory.CutSuffix(end))
}

// storeEpochHistory makes the history below `start` durable, before the log start is raised to it. Recovery ignores the
// batches below the log start, and so would miss the epochs that began there since the last checkpoint.
func (l *Log) storeEpochHistory(start kafka.Offset) error {
	l.mu.Lock()
	history := l.mu.epochHistory
	l.mu.Unlock()
	if !l.disk.epochsUnsure && slices.Equal(history.CutSuffix(start), l.disk.epochsStored.CutSuffix(start)) {
		return nil
	}
	return l.storeOrRemoveEpochs(history)
}

// storeOrRemoveEpochs is storeEpochs for a caller that must go on if the disk is full.
func (l *Log) storeOrRemoveEpochs(epochs logfile.Epochs) error {
	if err := l.storeEpochs(epochs); !harmless(err) {
		return err
	}
	return l.removeEpochs()
}

// removeEpochs removes the file of leader epochs. Recovery rebuilds a missing file, but would believe an outdated one.
func (l *Log) removeEpochs() error {
	l.disk.epochsUnsure = true
	l.changed()
	name := path.Join(l.dir, logfile.NameEpochs)
	return errors.Join(removeIfThere(l.fsys, name+logfile.SuffixTmp), removeIfThere(l.fsys, name), l.fsys.SyncDir(l.dir))
}
