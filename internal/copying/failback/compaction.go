package failback

import (
	"crypto/sha256"
	"encoding/binary"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// Compaction says what compaction may have removed from the records that were written to a local partition after
// the promotion.
type Compaction uint8

// These are the values of Compaction.
const (
	// NotCompacted means that the leader reports no compaction of these records. A broker of an older version never
	// reports any.
	NotCompacted Compaction = iota
	// Superseded means that only aborted records, and records with a newer record of the same key, may be missing.
	// The surviving records then give every key at the source the value that the key has locally.
	Superseded
	// Reaped means that a tombstone or a transaction marker may be missing. The source would keep the value that a
	// missing tombstone has deleted.
	Reaped
	// Unreported means that the partition's leader has not replied.
	Unreported
)

// CompactionSince classifies the compaction state of a log for the records from the offset `first` on. Compaction
// has changed the log only below the offset `compacted`, and has removed tombstones and markers only below `reaped`.
func CompactionSince(first, compacted, reaped kafka.Offset) Compaction {
	switch {
	case reaped > first:
		return Reaped
	case compacted > first:
		return Superseded
	}
	return NotCompacted
}

const reapedText = "compaction may have removed a tombstone or a transaction marker that was written here after the promotion"

// checkHole returns an error unless the failback may skip the missing local offsets at or just after `at`.
func (c Compaction) checkHole(at kafka.Offset) error {
	switch c {
	case Superseded:
		return nil
	case Reaped:
		return mirrorsource.Errorf(Removed, "%s, so the source could keep a deleted key", reapedText)
	case Unreported:
		return mirrorsource.Errorf(mirrorsource.NoLeader,
			"offset %d is missing here, and the admin listener of the leader has not said what compaction has removed", at)
	}
	return mirrorsource.Errorf(Removed, "offset %d was written here after the promotion and is missing, and the leader does not "+
		"report that its tombstones are kept; a broker of an older version never does", at)
}

func recompacted(at kafka.Offset) error {
	return mirrorsource.Errorf(Recompacted, "the records that an earlier run wrote to the source no longer match the compacted log here, "+
		"at offset %d of the source or before", at)
}

// unseenKeysMax limits the keys in an unseenKeys, which then takes about 40 MiB.
const unseenKeysMax = 1 << 21

// unseenKeys verifies the failed-back records that compaction at the source has removed, and that therefore cannot
// be compared. Such a record is accounted for once a later record with the same key has been compared. Without
// this check, local compaction could shift a record that was never sent into the offset of a removed record.
type unseenKeys struct {
	// Both maps are keyed by keyHash. `tombstones` holds local offsets.
	values     map[uint64]struct{}
	tombstones map[uint64]kafka.Offset
	isFull     bool
}

func keyHash(key []byte) uint64 {
	sum := sha256.Sum256(key)
	return binary.BigEndian.Uint64(sum[:])
}

// add notes that the source lacks the record r, which is the newest record of its key so far. If mayHaveExpired is
// true, r is a tombstone that needs no later record to account for it.
func (u *unseenKeys) add(r record.Record, mayHaveExpired bool) {
	if u.values == nil {
		u.values, u.tombstones = map[uint64]struct{}{}, map[uint64]kafka.Offset{}
	}
	switch u.settle(r.Key); {
	case r.Key == nil:
	case len(u.values)+len(u.tombstones) >= unseenKeysMax:
		u.isFull = true
	case mayHaveExpired:
		u.tombstones[keyHash(r.Key)] = r.Offset
	default:
		u.values[keyHash(r.Key)] = struct{}{}
	}
}

// settle notes that a newer record of the key has been found.
func (u *unseenKeys) settle(key []byte) {
	if key != nil && len(u.values)+len(u.tombstones) > 0 {
		hash := keyHash(key)
		delete(u.values, hash)
		delete(u.tombstones, hash)
	}
}

// lastExpired returns the local offset of the last tombstone that has expired at the source, or NoOffset.
func (u *unseenKeys) lastExpired() kafka.Offset {
	last := kafka.NoOffset
	for _, offset := range u.tombstones {
		last = max(last, offset)
	}
	return last
}
