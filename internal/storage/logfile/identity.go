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

// SmallFileMax bounds the small files that are believed, in bytes.
const SmallFileMax = 64 << 10

const identityMagic = "HFid"

// identityBodySize is the fixed part: topic id, partition, generation, length of
// the topic's name.
const identityBodySize = 16 + 4 + 4 + 4

// Identity says whose log a directory holds. Its file is written when the log is made, and
// again before it first has a manifest or a ledger.
type Identity struct {
	Key   journal.Key
	Topic string
	// Replaced: there must be a manifest. Programs that know none refuse such a log.
	Replaced bool
	// Compacted: there must be a ledger, too.
	Compacted bool
}

// The versions of the file where Replaced is set, and where Compacted is.
const (
	replacedVersion  = 2
	compactedVersion = 3
)

// Encode returns the file.
func (id Identity) Encode() []byte {
	version := uint16(sealVersion)
	if id.Replaced {
		version = replacedVersion
	}
	if id.Compacted {
		version = compactedVersion
	}
	return sealAs(identityMagic, version, func(dst []byte) []byte {
		dst = append(dst, id.Key.TopicID[:]...)
		dst = binary.BigEndian.AppendUint32(dst, uint32(id.Key.Partition))
		dst = binary.BigEndian.AppendUint32(dst, id.Key.Generation)
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(id.Topic)))
		return append(dst, id.Topic...)
	})
}

func decodeIdentity(b []byte) (Identity, error) {
	body, version, err := unsealUpTo(identityMagic, compactedVersion, b)
	if err != nil {
		return Identity{}, err
	}
	if len(body) < identityBodySize {
		return Identity{}, Corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	f := fields{body}
	id := Identity{Replaced: version >= replacedVersion, Compacted: version >= compactedVersion,
		Key: journal.Key{TopicID: kafka.TopicID(f.id()), Partition: kafka.PartitionIndex(f.u32()), Generation: f.u32()}}
	if n := f.u32(); uint64(n) != uint64(len(f.b)) {
		return Identity{}, Corrupt("", identityBodySize, ErrTruncated, "name of %d bytes in %d", n, len(f.b))
	}
	id.Topic = string(f.b)
	return id, nil
}

// ReadIdentity tells whose log the directory holds. ErrUnfinished: nobody's yet.
// ErrNewerFormat and *CorruptionError are final.
func ReadIdentity(fsys vfs.FS, dir string) (Identity, error) {
	name := path.Join(dir, NameIdentity)
	b, err := vfs.ReadSmall(fsys, name, SmallFileMax)
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, fmt.Errorf("open log %s: %w", dir, ErrUnfinished)
	}
	if err != nil {
		return Identity{}, fmt.Errorf("open log %s: %w", dir, err)
	}
	id, err := decodeIdentity(b)
	if err != nil {
		return Identity{}, fmt.Errorf("open log %s: %w", dir, InFile(name, err))
	}
	return id, nil
}

// PartitionMetadata is Kafka's partition.metadata, version 0.
func PartitionMetadata(id kafka.TopicID) []byte {
	return fmt.Appendf(nil, "version: 0\ntopic_id: %s\n", id)
}
