package logfile

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Our own files share one frame, big-endian:
//
//	0    magic    4 bytes, says which file it is
//	4    version  uint16, 1; higher in an identity with a manifest or a ledger beside it, and see transactionalVersion
//	6    body
//	n-4  crc      uint32, CRC32C of everything before it
const (
	sealHeaderSize = 6
	sealSize       = sealHeaderSize + 4
	sealVersion    = 1
)

// transactionalVersion is that of a sidecar or a note whose segment has a transaction index. The layout is that of version 1.
const transactionalVersion = 2

func versionOf(transactional bool) uint16 {
	if transactional {
		return transactionalVersion
	}
	return sealVersion
}

// seal puts the frame around the bytes that body appends.
func seal(magic string, body func(dst []byte) []byte) []byte { return sealAs(magic, sealVersion, body) }

func sealAs(magic string, version uint16, body func(dst []byte) []byte) []byte {
	out := append(make([]byte, 0, 128), magic...)
	out = binary.BigEndian.AppendUint16(out, version)
	out = body(out)
	return binary.BigEndian.AppendUint32(out, crc32.Checksum(out, castagnoli))
}

// unseal checks the frame and returns the body, which aliases b. A newer version
// is ErrNewerFormat, anything else a *CorruptionError without a file. The
// version is believed only with a right checksum: rot must not look like the
// future.
func unseal(magic string, b []byte) ([]byte, error) {
	body, _, err := unsealUpTo(magic, sealVersion, b)
	return body, err
}

// unsealUpTo is unseal of a file that has more than one version.
func unsealUpTo(magic string, newest uint16, b []byte) (body []byte, version uint16, err error) {
	if len(b) < sealSize {
		return nil, 0, Corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	if string(b[:4]) != magic {
		return nil, 0, Corrupt("", 0, ErrContent, "magic %q, want %q", b[:4], magic)
	}
	end := len(b) - 4
	if stored, computed := binary.BigEndian.Uint32(b[end:]), crc32.Checksum(b[:end], castagnoli); stored != computed {
		return nil, 0, Corrupt("", int64(end), ErrChecksum, "stored %08x, computed %08x", stored, computed)
	}
	if version = binary.BigEndian.Uint16(b[4:]); version == 0 || version > newest {
		return nil, 0, fmt.Errorf("format version %d: %w", version, ErrNewerFormat)
	}
	return b[sealHeaderSize:end], version, nil
}

// fields reads big-endian numbers of a body whose length was checked before.
type fields struct{ b []byte }

func (f *fields) u32() uint32 {
	v := binary.BigEndian.Uint32(f.b)
	f.b = f.b[4:]
	return v
}

func (f *fields) i64() int64 {
	v := int64(binary.BigEndian.Uint64(f.b))
	f.b = f.b[8:]
	return v
}

func (f *fields) id() (id [16]byte) {
	copy(id[:], f.b)
	f.b = f.b[16:]
	return id
}
