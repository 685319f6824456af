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

// The manifest lists the segments that have replaced other segments. Old and new segments have different file
// names, so renaming the manifest into place swaps them atomically. A log in which no segment was ever replaced has
// no manifest. After the first replacement, the identity file records that a manifest must exist, because records
// removed by compaction could otherwise reappear. A lost manifest is rebuilt if the files are unambiguous
// (relist.go).

// Listed is a manifest entry for a segment that replaced other segments. The segment covers the offsets [Base,
// End).
type Listed struct {
	SegmentName
	End kafka.Offset
}

// Manifest lists the segments that replaced other segments, in offset order and without overlap. The slice is never
// changed in place.
type Manifest []Listed

const (
	manifestMagic = "HFma"
	listedSize    = 8 + 8 + 4
	// manifestFileMax is the largest manifest file that is read, in bytes. It allows about 800,000 segments.
	manifestFileMax = 16 << 20
)

// Encode returns the content of the manifest file for the log identified by `key`.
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

// decodeManifest parses the output of Manifest.Encode. The error is ErrNewerFormat, or a *CorruptionError without a
// file name.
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

// ReadManifest reads the manifest in the log directory `dir`. The parameter `needed` is true if the identity file
// says that a manifest must exist. If the file was missing or corrupt but the list could be rebuilt, the result
// `lost` holds the original error.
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
		if !needed { // the log's first segment replacement never took effect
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

// Covering returns the index of the listed segment that contains the offset, and whether there is such a segment.
func (m Manifest) Covering(offset kafka.Offset) (i int, ok bool) {
	i = sort.Search(len(m), func(i int) bool { return m[i].End > offset })
	return i, i < len(m) && m[i].Base <= offset
}

// has reports whether a segment file belongs to the log. Two kinds of files do not: segments that were replaced,
// and rewritten segments that never took effect.
func (m Manifest) has(of SegmentName) bool {
	if i, ok := m.Covering(of.Base); ok {
		return m[i].SegmentName == of
	}
	return of.ID == 0
}

// End returns the end offset of the last listed segment, or 0. A listed segment is fsynced, so all records below
// this offset are in fsynced segments.
func (m Manifest) End() kafka.Offset {
	if len(m) == 0 {
		return 0
	}
	return m[len(m)-1].End
}

// CutSuffix returns the manifest that remains after the log is truncated to the offset `end`.
func (m Manifest) CutSuffix(end kafka.Offset) Manifest {
	n := sort.Search(len(m), func(i int) bool { return m[i].Base >= end })
	kept := slices.Clone(m[:n])
	if n > 0 {
		kept[n-1].End = min(kept[n-1].End, end)
	}
	return kept
}
