package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"holdfast/internal/compaction"
	"holdfast/internal/journal"
	"holdfast/internal/kafka"
	"holdfast/internal/vfs"
)

// The ledger says how far the log is compacted, and what is missing from it for that reason. A log
// that was never cleaned, and has copied nothing that was, has none. Otherwise its identity says
// that there must be one.

const (
	ledgerMagic = "HFle"
	ledgerFixed = keySize + 16*8
	waitSize    = 3 * 8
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

// ledgerFields are the numbers of the file, in its order.
func ledgerFields(x *compaction.Ledger) []*int64 {
	s := &x.Last
	list := []*int64{(*int64)(&x.Cleaned), (*int64)(&x.Used), (*int64)(&x.Reaped), (*int64)(&s.At), &s.Millis,
		(*int64)(&s.From), (*int64)(&s.To), &s.Before, &s.After, &s.Records, &s.Keys, &s.Tombstones, &s.Removed, &s.Reaped}
	for i := range x.Waiting {
		w := &x.Waiting[i]
		list = append(list, (*int64)(&w.From), (*int64)(&w.End), (*int64)(&w.Since))
	}
	return list
}

func encodeLedger(x compaction.Ledger, key journal.Key) []byte {
	return seal(ledgerMagic, func(dst []byte) []byte {
		flags := uint64(0)
		if x.Last.Stands {
			flags = 1
		}
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(appendKey(dst, key), flags), x.Last.Sum)
		for _, v := range ledgerFields(&x) {
			dst = binary.BigEndian.AppendUint64(dst, uint64(*v))
		}
		return dst
	})
}

// decodeLedger reads what encodeLedger wrote. The error is a *CorruptionError without a file, or
// ErrNewerFormat.
func decodeLedger(b []byte) (x compaction.Ledger, key journal.Key, err error) {
	body, err := unseal(ledgerMagic, b)
	if err != nil {
		return x, key, err
	}
	waits := (len(body) - ledgerFixed) / waitSize
	if waits < 0 || waits > compaction.WaitsMax || len(body) != ledgerFixed+waits*waitSize {
		return x, key, corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	f := fields{body}
	key, flags := f.key(), f.i64()
	x.Last.Stands, x.Last.Sum = flags == 1, uint64(f.i64())
	if waits > 0 {
		x.Waiting = make([]compaction.Wait, waits)
	}
	for _, v := range ledgerFields(&x) {
		*v = f.i64()
	}
	if flags>>1 != 0 || min(x.Cleaned, x.Used, x.Reaped) < 0 {
		return compaction.Ledger{}, key, corrupt("", sealHeaderSize, ErrContent, "cleaned %d, used %d, reaped %d, flags %d",
			x.Cleaned, x.Used, x.Reaped, flags)
	}
	return x, key, nil
}

// readLedger reads the file of a log that has one. One that is missing is a *CorruptionError, too.
func readLedger(fsys vfs.FS, dir string, key journal.Key) (x compaction.Ledger, err error) {
	name := path.Join(dir, nameLedger)
	b, err := vfs.ReadFile(fsys, name, smallFileMax)
	if errors.Is(err, fs.ErrNotExist) || vfs.BadSector(err) {
		err = &CorruptionError{Offset: kafka.NoOffset, Cause: ErrMissing}
	}
	var owner journal.Key
	if err == nil {
		x, owner, err = decodeLedger(b)
	}
	if err == nil && owner != key {
		err = corrupt("", sealHeaderSize, ErrForeign, "belongs to %v", owner)
	}
	if err != nil {
		return compaction.Ledger{}, fmt.Errorf("read how far the log is compacted: %w", inFile(name, err))
	}
	return x, nil
}

// recoverLedger reads the ledger of a log that is being opened. Without a readable one, anything
// may have been removed.
func (l *Log) recoverLedger(r *Report) error {
	if !l.disk.identity.Compacted {
		return nil
	}
	x, err := readLedger(l.fsys, l.dir, l.key)
	if _, lost := errors.AsType[*CorruptionError](err); lost {
		r.Rebuilt = append(r.Rebuilt, nameLedger)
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
	if err := vfs.WriteFile(l.fsys, path.Join(l.dir, nameLedger), encodeLedger(x, l.key)); err != nil {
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
