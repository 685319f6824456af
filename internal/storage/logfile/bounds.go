package logfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

const (
	boundsMagic    = "HFbo"
	keySize        = 16 + 4 + 4
	boundsBodySize = keySize + 8 + 8 + 4
)

// Bounds are the two decisions about the extent of a log that must be durable
// before anything follows from them.
type Bounds struct {
	// Start is the log start offset. Segments that end at or below it may be
	// missing.
	Start kafka.Offset
	// Cut is where a TruncateSuffix cut, NoOffset when none is remembered. Until
	// the recovery point of a later checkpoint is known to be stored, a stored one
	// may still speak of the bytes that are gone, so that a recovery point above
	// cut counts as cut.
	Cut kafka.Offset
	// Cutting: the cut is not finished. Nothing above cut is durable then, whoever
	// says so.
	Cutting bool
}

func appendKey(dst []byte, key journal.Key) []byte {
	dst = append(dst, key.TopicID[:]...)
	dst = binary.BigEndian.AppendUint32(dst, uint32(key.Partition))
	return binary.BigEndian.AppendUint32(dst, key.Generation)
}

func (f *fields) key() journal.Key {
	return journal.Key{TopicID: kafka.TopicID(f.id()), Partition: kafka.PartitionIndex(f.u32()), Generation: f.u32()}
}

// Encode returns the file.
func (b Bounds) Encode(key journal.Key) []byte {
	return seal(boundsMagic, func(dst []byte) []byte {
		dst = appendKey(dst, key)
		dst = binary.BigEndian.AppendUint64(dst, uint64(b.Start))
		dst = binary.BigEndian.AppendUint64(dst, uint64(b.Cut))
		var flags uint32
		if b.Cutting {
			flags = 1
		}
		return binary.BigEndian.AppendUint32(dst, flags)
	})
}

func decodeBounds(raw []byte) (Bounds, journal.Key, error) {
	body, err := unseal(boundsMagic, raw)
	if err != nil {
		return Bounds{}, journal.Key{}, err
	}
	if len(body) != boundsBodySize {
		return Bounds{}, journal.Key{}, Corrupt("", int64(len(raw)), ErrTruncated, "%d bytes", len(raw))
	}
	f := fields{body}
	key := f.key()
	b := Bounds{Start: kafka.Offset(f.i64()), Cut: kafka.Offset(f.i64())}
	flags := f.u32()
	b.Cutting = flags == 1
	if b.Start < 0 || b.Cut < kafka.NoOffset || flags > 1 || (b.Cutting && b.Cut == kafka.NoOffset) {
		return Bounds{}, journal.Key{}, Corrupt("", sealHeaderSize, ErrContent, "start %d, cut %d", b.Start, b.Cut)
	}
	return b, key, nil
}

// ReadBounds reads the file in dir. Where there is none, nothing was ever
// decided: the log starts at 0.
func ReadBounds(fsys vfs.FS, dir string, key journal.Key) (Bounds, error) {
	name := path.Join(dir, NameBounds)
	raw, err := vfs.ReadFile(fsys, name, SmallFileMax)
	if errors.Is(err, fs.ErrNotExist) {
		return Bounds{Start: 0, Cut: kafka.NoOffset}, nil
	}
	if err != nil {
		return Bounds{}, fmt.Errorf("read log start: %w", err)
	}
	b, owner, err := decodeBounds(raw)
	if err == nil && owner != key {
		err = Corrupt("", sealHeaderSize, ErrForeign, "belongs to %v", owner)
	}
	if err != nil {
		return Bounds{}, fmt.Errorf("read log start: %w", InFile(name, err))
	}
	return b, nil
}
