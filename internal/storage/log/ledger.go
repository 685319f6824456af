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

// cleaning is the ledger as it is on the disk, and what has happened since the log was opened. It is
// replaced as a whole by the holder of the turn, with the segments that it speaks of.
type cleaning struct {
	compaction.Ledger
	reapings int32 // see compaction.Told
	// era changes when committed records are cut or exchanged for another replica's: what a round has
	// read before does not count any more.
	era int
}

// recoverLedger reads the ledger of a log that is being opened. Without a readable one, anything
// may have been removed.
func (l *Log) recoverLedger(r *Report) error {
	if !l.disk.identity.Compacted {
		return nil
	}
	l.tellErased() // the last process may have ended before the journal was erased
	x, err := logfile.ReadLedger(l.fsys, l.dir, l.key)
	if _, lost := errors.AsType[*CorruptionError](err); lost {
		r.Rebuilt = append(r.Rebuilt, logfile.NameLedger)
		return l.storeLedger(compaction.Lost(l.mu.end))
	}
	if err != nil {
		return err
	}
	l.cleaning.Store(&cleaning{Ledger: x})
	return l.storeLedger(x.Dirtied(l.mu.end)) // an operator may have given the end of the log up
}

func (l *Log) cleaned() cleaning {
	if c := l.cleaning.Load(); c != nil {
		return *c
	}
	return cleaning{}
}

// Ledger says how far the log is compacted.
func (l *Log) Ledger() compaction.Ledger { return l.cleaned().Ledger }

// Told is what another replica has to know about records that it copies, except for Everywhere. If
// it is the same before and after a Read, it is true of those records.
func (l *Log) Told() compaction.Told {
	if c := l.cleaning.Load(); c != nil {
		return compaction.Told{Used: c.Used, Reaped: c.Reaped, Reapings: c.reapings}
	}
	return compaction.Told{}
}

// ChangeLedger edits the ledger, durably. It waits for the disk if anything changes.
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

// storeLedger makes a ledger durable, and then the log's. The caller has the turn.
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

// dirty comes before the records from an offset on are cut, or exchanged for others. The caller has
// the turn.
func (l *Log) dirty(from kafka.Offset) error {
	if l.cleaning.Load() == nil { // no round has begun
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
