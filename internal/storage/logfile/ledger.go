package logfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/journal"
)

// The ledger file records how far the log is compacted and what compaction has removed. A log that was never
// compacted and has copied no compacted records has no such file. For any other log, the identity file records that
// the ledger must exist.

const (
	ledgerMagic = "HFle"
	ledgerFixed = keySize + 16*8
	waitSize    = 3 * 8
)

// ledgerFields returns pointers to the numeric fields of a compaction ledger, in the order of the file format.
func ledgerFields(x *compaction.Ledger) []*int64 {
	s := &x.Last
	list := []*int64{(*int64)(&x.Cleaned), (*int64)(&x.SupersedeEnd), (*int64)(&x.Reaped), (*int64)(&s.At), &s.Millis,
		(*int64)(&s.From), (*int64)(&s.To), &s.Before, &s.After, &s.Records, &s.Keys, &s.Tombstones, &s.Removed, &s.Reaped}
	for i := range x.Waiting {
		w := &x.Waiting[i]
		list = append(list, (*int64)(&w.From), (*int64)(&w.End), (*int64)(&w.Since))
	}
	return list
}

// EncodeLedger returns the content of the compaction ledger file for the log identified by `key`.
func EncodeLedger(x compaction.Ledger, key journal.Key) []byte {
	return seal(ledgerMagic, func(dst []byte) []byte {
		flags := uint64(0)
		if x.Last.Current {
			flags = 1
		}
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(appendKey(dst, key), flags), x.Last.Sum)
		for _, v := range ledgerFields(&x) {
			dst = binary.BigEndian.AppendUint64(dst, uint64(*v))
		}
		return dst
	})
}

// decodeLedger parses the output of EncodeLedger. The error is ErrNewerFormat, or a *CorruptionError without a file
// name.
func decodeLedger(b []byte) (x compaction.Ledger, key journal.Key, err error) {
	body, err := unseal(ledgerMagic, b)
	if err != nil {
		return x, key, err
	}
	waits := (len(body) - ledgerFixed) / waitSize
	if waits < 0 || waits > compaction.TombstoneRangesMax || len(body) != ledgerFixed+waits*waitSize {
		return x, key, Corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	f := fields{body}
	key, flags := f.key(), f.i64()
	x.Last.Current, x.Last.Sum = flags == 1, uint64(f.i64())
	if waits > 0 {
		x.Waiting = make([]compaction.TombstoneRange, waits)
	}
	for _, v := range ledgerFields(&x) {
		*v = f.i64()
	}
	if flags>>1 != 0 || min(x.Cleaned, x.SupersedeEnd, x.Reaped) < 0 {
		return compaction.Ledger{}, key, Corrupt("", sealHeaderSize, ErrContent, "cleaned %d, used %d, reaped %d, flags %d",
			x.Cleaned, x.SupersedeEnd, x.Reaped, flags)
	}
	return x, key, nil
}

// ReadLedger reads the compaction ledger of a log that must have one. A missing file is therefore reported as a
// *CorruptionError.
func ReadLedger(fsys vfs.FS, dir string, key journal.Key) (x compaction.Ledger, err error) {
	name := path.Join(dir, NameLedger)
	b, err := vfs.ReadFile(fsys, name, SmallFileMax)
	if errors.Is(err, fs.ErrNotExist) || vfs.BadSector(err) {
		err = &CorruptionError{Offset: kafka.NoOffset, Cause: ErrMissing}
	}
	var owner journal.Key
	if err == nil {
		x, owner, err = decodeLedger(b)
	}
	if err == nil && owner != key {
		err = Corrupt("", sealHeaderSize, ErrForeign, "belongs to %v", owner)
	}
	if err != nil {
		return compaction.Ledger{}, fmt.Errorf("read how far the log is compacted: %w", InFile(name, err))
	}
	return x, nil
}
