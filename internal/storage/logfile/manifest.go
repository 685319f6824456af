package logfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sort"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// A segment that takes the place of others is part of the log when the manifest lists it. What
// it replaces is not, from the same moment on: one file is renamed, and the files of either side
// have names of their own. A log in which nothing was ever replaced has no manifest. After the
// first time the identity says that there must be one: without it, records that a cleaner has
// removed could come back. One that is lost is made anew where the files leave no doubt (relist.go).

// Listed is a segment that took the place of others: it covers [base, end).
type Listed struct {
	SegmentName
	End kafka.Offset
}

// Manifest lists such segments, ascending and apart. A slice is never changed in place.
type Manifest []Listed

const (
	manifestMagic = "HFma"
	listedSize    = 8 + 8 + 4
	// manifestFileMax bounds the file that is believed, in bytes: 800,000 segments.
	manifestFileMax = 16 << 20
)

// Encode returns the file.
func (m Manifest) Encode(key journal.Key) []byte {
	return seal(manifestMagic, func(dst []byte) []byte {
		dst = appendKey(dst, key)
		for _, x := range m {
			dst = binary.BigEndian.AppendUint64(dst, uint64(x.Base))
			dst = binary.BigEndian.AppendUint64(dst, uint64(x.End))
			dst = binary.BigEndian.AppendUint32(dst, x.ID)
		}
		return dst
	})
}

// decodeManifest reads what Encode wrote. The error is a *CorruptionError without a file, or
// ErrNewerFormat.
func decodeManifest(b []byte) (Manifest, journal.Key, error) {
	body, err := unseal(manifestMagic, b)
	if err != nil {
		return nil, journal.Key{}, err
	}
	if len(body) < keySize || (len(body)-keySize)%listedSize != 0 {
		return nil, journal.Key{}, Corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	f := fields{body}
	key := f.key()
	m := make(Manifest, len(f.b)/listedSize)
	before := kafka.Offset(0)
	for i := range m {
		m[i].Base, m[i].End, m[i].ID = kafka.Offset(f.i64()), kafka.Offset(f.i64()), f.u32()
		if m[i].Base < before || m[i].End <= m[i].Base || m[i].ID == 0 {
			return nil, journal.Key{}, Corrupt("", sealHeaderSize, ErrContent, "segment %d of [%d, %d) after %d",
				m[i].ID, m[i].Base, m[i].End, before)
		}
		before = m[i].End
	}
	return m, key, nil
}

// ReadManifest reads the file in dir. needed: the identity says that there must be one. lost is
// what was wrong with it where it could be made anew.
func ReadManifest(fsys vfs.FS, dir string, key journal.Key, needed bool) (m Manifest, lost, err error) {
	name := path.Join(dir, NameManifest)
	b, err := vfs.ReadFile(fsys, name, manifestFileMax)
	if errors.Is(err, fs.ErrNotExist) {
		if !needed {
			return nil, nil, nil
		}
		err = &CorruptionError{Offset: kafka.NoOffset, Cause: ErrMissing}
	}
	var owner journal.Key
	if err == nil {
		m, owner, err = decodeManifest(b)
	}
	if err == nil && owner != key {
		err = Corrupt("", sealHeaderSize, ErrForeign, "belongs to %v", owner)
	}
	if _, bad := errors.AsType[*CorruptionError](err); bad {
		if !needed { // the first replacement did not come so far that it counted
			return nil, nil, nil
		}
		lost = fmt.Errorf("read the list of replaced segments: %w", InFile(name, err))
		if m, err = relist(fsys, dir, key); err != nil {
			return nil, nil, fmt.Errorf("%w; it cannot be made anew: %w", lost, err)
		}
		return m, lost, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the list of replaced segments: %w", InFile(name, err))
	}
	return m, nil, nil
}

// Covering returns the place of the segment that covers an offset.
func (m Manifest) Covering(offset kafka.Offset) (i int, ok bool) {
	i = sort.Search(len(m), func(i int) bool { return m[i].End > offset })
	return i, i < len(m) && m[i].Base <= offset
}

// has reports whether a file that was found belongs to the log: one that was replaced does not,
// nor does one that never took the place of others.
func (m Manifest) has(of SegmentName) bool {
	if i, ok := m.Covering(of.Base); ok {
		return m[i].SegmentName == of
	}
	return of.ID == 0
}

// End is the offset below which everything is in synced segments, because one that is listed is.
func (m Manifest) End() kafka.Offset {
	if len(m) == 0 {
		return 0
	}
	return m[len(m)-1].End
}

// CutSuffix is what is left where the log ends at or above end.
func (m Manifest) CutSuffix(end kafka.Offset) Manifest {
	n := sort.Search(len(m), func(i int) bool { return m[i].Base >= end })
	kept := slices.Clone(m[:n])
	if n > 0 {
		kept[n-1].End = min(kept[n-1].End, end)
	}
	return kept
}
