package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sort"

	"holdfast/internal/journal"
	"holdfast/internal/kafka"
	"holdfast/internal/vfs"
)

// A segment that takes the place of others is part of the log when the manifest lists it. What
// it replaces is not, from the same moment on: one file is renamed, and the files of either side
// have names of their own. A log in which nothing was ever replaced has no manifest. After the
// first time the identity says that there must be one: without it, records that a cleaner has
// removed could come back. One that is lost is made anew where the files leave no doubt (relist.go).

// listed is a segment that took the place of others: it covers [base, end).
type listed struct {
	segmentName
	end kafka.Offset
}

// manifest lists them, ascending and apart. A slice is never changed in place.
type manifest []listed

const (
	manifestMagic = "HFma"
	listedSize    = 8 + 8 + 4
	// manifestFileMax bounds the file that is believed, in bytes: 800,000 segments.
	manifestFileMax = 16 << 20
)

func (m manifest) encode(key journal.Key) []byte {
	return seal(manifestMagic, func(dst []byte) []byte {
		dst = appendKey(dst, key)
		for _, x := range m {
			dst = binary.BigEndian.AppendUint64(dst, uint64(x.base))
			dst = binary.BigEndian.AppendUint64(dst, uint64(x.end))
			dst = binary.BigEndian.AppendUint32(dst, x.id)
		}
		return dst
	})
}

// decodeManifest reads what encode wrote. The error is a *CorruptionError without a file, or
// ErrNewerFormat.
func decodeManifest(b []byte) (manifest, journal.Key, error) {
	body, err := unseal(manifestMagic, b)
	if err != nil {
		return nil, journal.Key{}, err
	}
	if len(body) < keySize || (len(body)-keySize)%listedSize != 0 {
		return nil, journal.Key{}, corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	f := fields{body}
	key := f.key()
	m := make(manifest, len(f.b)/listedSize)
	before := kafka.Offset(0)
	for i := range m {
		m[i].base, m[i].end, m[i].id = kafka.Offset(f.i64()), kafka.Offset(f.i64()), f.u32()
		if m[i].base < before || m[i].end <= m[i].base || m[i].id == 0 {
			return nil, journal.Key{}, corrupt("", sealHeaderSize, ErrContent, "segment %d of [%d, %d) after %d",
				m[i].id, m[i].base, m[i].end, before)
		}
		before = m[i].end
	}
	return m, key, nil
}

// readManifest reads the file in dir. needed: the identity says that there must be one. lost is
// what was wrong with it where it could be made anew.
func readManifest(fsys vfs.FS, dir string, key journal.Key, needed bool) (m manifest, lost, err error) {
	name := path.Join(dir, nameManifest)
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
		err = corrupt("", sealHeaderSize, ErrForeign, "belongs to %v", owner)
	}
	if _, bad := errors.AsType[*CorruptionError](err); bad {
		if !needed { // the first replacement did not come so far that it counted
			return nil, nil, nil
		}
		lost = fmt.Errorf("read the list of replaced segments: %w", inFile(name, err))
		if m, err = relist(fsys, dir, key); err != nil {
			return nil, nil, fmt.Errorf("%w; it cannot be made anew: %w", lost, err)
		}
		return m, lost, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the list of replaced segments: %w", inFile(name, err))
	}
	return m, nil, nil
}

// covering returns the place of the segment that covers an offset.
func (m manifest) covering(offset kafka.Offset) (i int, ok bool) {
	i = sort.Search(len(m), func(i int) bool { return m[i].end > offset })
	return i, i < len(m) && m[i].base <= offset
}

// has reports whether a file that was found belongs to the log: one that was replaced does not,
// nor does one that never took the place of others.
func (m manifest) has(of segmentName) bool {
	if i, ok := m.covering(of.base); ok {
		return m[i].segmentName == of
	}
	return of.id == 0
}

// end is the offset below which everything is in synced segments, because one that is listed is.
func (m manifest) end() kafka.Offset {
	if len(m) == 0 {
		return 0
	}
	return m[len(m)-1].end
}

// cutSuffix is what is left where the log ends at or above end.
func (m manifest) cutSuffix(end kafka.Offset) manifest {
	n := sort.Search(len(m), func(i int) bool { return m[i].base >= end })
	kept := slices.Clone(m[:n])
	if n > 0 {
		kept[n-1].end = min(kept[n-1].end, end)
	}
	return kept
}

// storeManifest makes the list on disk that of the segments in use.
//
// A segment that goes leaves the list after the log's bounds say so, and before another one can
// have its offsets. The caller has the turn.
func (l *Log) storeManifest() error {
	l.mu.Lock()
	now := manifestOf(l.mu.segments)
	l.mu.Unlock()
	if slices.Equal(now, l.disk.manifest) {
		return nil
	}
	return l.writeManifest(now)
}

func manifestOf(segments []*Segment) (m manifest) {
	for _, s := range segments {
		if s.id != 0 {
			m = append(m, listed{segmentName{s.base, s.id}, s.end})
		}
	}
	return m
}

func (l *Log) writeManifest(m manifest) error {
	if err := vfs.WriteFile(l.fsys, path.Join(l.dir, nameManifest), m.encode(l.key)); err != nil {
		return fmt.Errorf("write the list of replaced segments: %w", err)
	}
	l.disk.manifest = m
	return nil
}

// beginManifest makes it count that there is one, before the first segment is replaced.
func (l *Log) beginManifest() error {
	if l.disk.identity.Replaced {
		return nil
	}
	if err := l.writeManifest(l.disk.manifest); err != nil {
		return err
	}
	id := l.disk.identity
	id.Replaced = true
	return l.storeIdentity(id)
}

func (l *Log) storeIdentity(id Identity) error {
	if err := vfs.WriteFile(l.fsys, path.Join(l.dir, nameIdentity), id.encode()); err != nil {
		return fmt.Errorf("write identity: %w", err)
	}
	l.disk.identity = id
	return nil
}
