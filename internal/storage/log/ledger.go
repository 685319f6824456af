package log

import (
	"errors"
	"fmt"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
)

// cleaning is the log's compaction state: the ledger as stored on disk, plus counters since the log was opened. The
// holder of the log's turn lock replaces the value as a whole, together with the segments that it describes.
type cleaning struct {
	compaction.Ledger
	reapCount int32 // how often tombstones or markers were removed; see compaction.PeerState
	// era is incremented when committed records are truncated or replaced by another replica's records. A change
	// invalidates any compaction round in progress.
	era int
}

// recoverLedger loads the compaction ledger while the log is being opened. If the file is unreadable, the log must
// assume that compaction may have removed any record.
func (l *Log) recoverLedger(r *Report) error {
	if !l.disk.identity.Compacted {
		return nil
	}
	x, err := logfile.ReadLedger(l.fsys, l.dir, l.key)
	if _, lost := errors.AsType[*CorruptionError](err); lost {
		r.Rebuilt = append(r.Rebuilt, logfile.NameLedger)
		return l.storeLedger(compaction.WorstCaseLedger(l.mu.end))
	}
	if err != nil {
		return err
	}
	l.cleaning.Store(&cleaning{Ledger: x})
	return l.storeLedger(x.Dirtied(l.mu.end)) // an operator may have dropped the end of the log as lost
}

func (l *Log) cleaned() cleaning {
	if c := l.cleaning.Load(); c != nil {
		return *c
	}
	return cleaning{}
}

// Ledger returns the log's durable compaction state, which says how far the log is compacted.
func (l *Log) Ledger() compaction.Ledger { return l.cleaned().Ledger }

// CompactionState returns the compaction state to send with the records that another replica fetches. ReapableOnAll
// and CleanTarget are not set. If the result is the same before and after a Read, it applies to the records of that
// Read.
func (l *Log) CompactionState() compaction.PeerState {
	if c := l.cleaning.Load(); c != nil {
		return compaction.PeerState{SupersedeEnd: c.SupersedeEnd, Reaped: c.Reaped, ReapCount: c.reapCount}
	}
	return compaction.PeerState{}
}

// ChangeLedger applies `edit` to the compaction ledger and stores the result durably. The call blocks on disk I/O
// if the ledger changes.
func (l *Log) ChangeLedger(edit func(compaction.Ledger) compaction.Ledger) error {
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	if err := l.storeLedger(edit(l.Ledger())); err != nil {
		return l.broken(err)
	}
	return nil
}

// storeLedger makes the compaction ledger x durable, and then makes x the log's current ledger. The caller must
// hold the log's turn lock.
func (l *Log) storeLedger(x compaction.Ledger) error {
	c := l.cleaned()
	if x.Equal(c.Ledger) {
		return nil
	}
	if err := l.beginManifest(); err != nil {
		return err
	}
	if err := vfs.WriteFile(l.fsys, path.Join(l.dir, logfile.NameLedger), logfile.EncodeLedger(x, l.key)); err != nil {
		return fmt.Errorf("store how far the log is compacted: %w", err)
	}
	if id := l.disk.identity; !id.Compacted {
		id.Compacted = true
		if err := l.storeIdentity(id); err != nil {
			return err
		}
	}
	c.Ledger = x
	l.cleaning.Store(&c)
	return nil
}

// markDirty marks the offsets from `from` on as not compacted, and invalidates any running compaction round. Call
// it before those records are truncated or replaced. The caller must hold the log's turn lock.
func (l *Log) markDirty(from kafka.Offset) error {
	if l.cleaning.Load() == nil { // no compaction round has ever begun on this log
		return nil
	}
	if err := l.storeLedger(l.Ledger().Dirtied(from)); err != nil {
		return err
	}
	c := l.cleaned()
	c.era++
	l.cleaning.Store(&c)
	return nil
}
