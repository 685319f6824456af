package logfile

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// BlockSize is the number of segment bytes that one checksum in the segment's sidecar file covers.
const BlockSize = 64 << 10

const (
	sidecarMagic = "HFsc"
	// sidecarHeadSize is the size of the sidecar file's header, the only part that is read when a log is opened.
	// The header has its own checksum, so that the block checksums need not be read.
	sidecarHeadSize = 4 + 2 + 24 + 8*7 + 4*6 + 4
	sidecarFileMax  = sidecarHeadSize + EpochsFileMax + 4*(1<<31/BlockSize+1) + 4
	sidecarEpochs   = 12 // the size of one leader epoch entry in bytes
)

// NoSum is stored instead of a block's checksum if the block was found corrupt when the segment was sealed. Readers
// of that block rely on the checksums of its batches.
const NoSum = 0

// Sidecar is the content of the metadata file that accompanies a closed segment. The file is written once, at the
// first checkpoint after the segment was closed and fsynced.
type Sidecar struct {
	Key          journal.Key
	Base, End    kafka.Offset
	Size         int64
	FirstAppend  kafka.Timestamp // by the brokers' clock, not by record timestamps
	LastAppend   kafka.Timestamp
	MaxTimestamp kafka.Timestamp // the largest record timestamp
	MaxLast      kafka.Offset    // the last offset of the batch with MaxTimestamp
	Index, Times int32           // the number of entries in the offset index and in the time index
	IndexCRC     uint32
	TimesCRC     uint32
	// Transactional is true if the segment may contain transactional batches, and therefore has a transaction
	// index.
	Transactional bool

	epochCount, blockCount int32
	// Epochs holds the leader epoch in which the segment starts, and all epochs that begin within the segment.
	Epochs Epochs
	// Blocks holds the CRC32C of each BlockSize bytes of the segment. The last block may be shorter.
	Blocks []uint32
}

// Encode returns the content of the sidecar file: the header with its checksum, the leader epochs, the block
// checksums, and a checksum of the whole file.
func (s *Sidecar) Encode() []byte {
	out := make([]byte, 0, sidecarHeadSize+len(s.Epochs)*sidecarEpochs+4*len(s.Blocks)+4)
	out = append(out, sidecarMagic...)
	out = binary.BigEndian.AppendUint16(out, versionOf(s.Transactional))
	out = appendKey(out, s.Key)
	for _, v := range [...]int64{int64(s.Base), int64(s.End), s.Size,
		int64(s.FirstAppend), int64(s.LastAppend), int64(s.MaxTimestamp), int64(s.MaxLast)} {
		out = binary.BigEndian.AppendUint64(out, uint64(v))
	}
	for _, v := range [...]uint32{uint32(s.Index), uint32(s.Times), s.IndexCRC, s.TimesCRC, uint32(len(s.Epochs)), uint32(len(s.Blocks))} {
		out = binary.BigEndian.AppendUint32(out, v)
	}
	out = binary.BigEndian.AppendUint32(out, crc32.Checksum(out, castagnoli))
	for _, e := range s.Epochs {
		out = binary.BigEndian.AppendUint32(out, uint32(e.Epoch))
		out = binary.BigEndian.AppendUint64(out, uint64(e.Start))
	}
	for _, sum := range s.Blocks {
		out = binary.BigEndian.AppendUint32(out, sum)
	}
	return binary.BigEndian.AppendUint32(out, crc32.Checksum(out, castagnoli))
}

// decodeSidecarHead parses the first sidecarHeadSize bytes of a sidecar file, which hold every field except Epochs
// and Blocks.
func decodeSidecarHead(b []byte) (*Sidecar, error) {
	if len(b) < sidecarHeadSize {
		return nil, Corrupt("", int64(len(b)), ErrTruncated, "%d bytes", len(b))
	}
	body, version, err := unsealUpTo(sidecarMagic, transactionalVersion, b[:sidecarHeadSize])
	if err != nil {
		return nil, err
	}
	f := fields{body}
	s := &Sidecar{Key: f.key(), Base: kafka.Offset(f.i64()), End: kafka.Offset(f.i64()), Size: f.i64(),
		FirstAppend: kafka.Timestamp(f.i64()), LastAppend: kafka.Timestamp(f.i64()),
		MaxTimestamp: kafka.Timestamp(f.i64()), MaxLast: kafka.Offset(f.i64()),
		Index: int32(f.u32()), Times: int32(f.u32()), IndexCRC: f.u32(), TimesCRC: f.u32(),
		epochCount: int32(f.u32()), blockCount: int32(f.u32()), Transactional: version == transactionalVersion}
	sane := s.Base >= 0 && s.End >= s.Base && s.Size >= 0 && s.Size < 1<<31 && s.Index >= 0 && s.Times >= 0 &&
		s.epochCount >= 0 && int64(s.blockCount) == (s.Size+BlockSize-1)/BlockSize
	if !sane {
		return nil, Corrupt("", sealHeaderSize, ErrContent, "segment [%d, %d) of %d bytes in %d blocks", s.Base, s.End, s.Size,
			s.blockCount)
	}
	return s, nil
}

// decodeSidecar parses and verifies a complete sidecar file.
func decodeSidecar(b []byte) (*Sidecar, error) {
	s, err := decodeSidecarHead(b)
	if err != nil {
		return nil, err
	}
	want := int64(sidecarHeadSize) + int64(s.epochCount)*sidecarEpochs + int64(s.blockCount)*4 + 4
	if int64(len(b)) != want {
		return nil, Corrupt("", int64(len(b)), ErrTruncated, "%d bytes, want %d", len(b), want)
	}
	end := len(b) - 4
	if stored, computed := binary.BigEndian.Uint32(b[end:]), crc32.Checksum(b[:end], castagnoli); stored != computed {
		return nil, Corrupt("", int64(end), ErrChecksum, "stored %08x, computed %08x", stored, computed)
	}
	f := fields{b[sidecarHeadSize:end]}
	s.Epochs = make(Epochs, s.epochCount)
	for i := range s.Epochs {
		e := EpochStart{kafka.LeaderEpoch(f.u32()), kafka.Offset(f.i64())}
		if e.Epoch < 0 || e.Start < 0 || (i > 0 && (e.Epoch <= s.Epochs[i-1].Epoch || e.Start <= s.Epochs[i-1].Start)) {
			return nil, Corrupt("", sidecarHeadSize, ErrOrder, "epoch %d at %d", e.Epoch, e.Start)
		}
		s.Epochs[i] = e
	}
	s.Blocks = make([]uint32, s.blockCount)
	for i := range s.Blocks {
		s.Blocks[i] = f.u32()
	}
	return s, nil
}

// ReadSidecarHead reads only the header of a segment's sidecar file. The result has no Epochs or Blocks.
func ReadSidecarHead(fsys vfs.FS, name string) (*Sidecar, error) {
	f, err := fsys.OpenFile(name, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head := make([]byte, sidecarHeadSize)
	n, err := f.ReadAt(head, 0)
	if n < len(head) && err == nil {
		err = ErrTruncated
	}
	if n < len(head) {
		return nil, Corrupt(name, int64(n), ErrTruncated, "%v", err)
	}
	s, err := decodeSidecarHead(head)
	return s, InFile(name, err)
}

// ReadSidecar reads and verifies a segment's complete sidecar file.
func ReadSidecar(fsys vfs.FS, name string) (*Sidecar, error) {
	b, err := vfs.ReadFile(fsys, name, sidecarFileMax)
	if err != nil {
		return nil, err
	}
	s, err := decodeSidecar(b)
	return s, InFile(name, err)
}

// VerifyBlock compares the bytes p of block i with the checksum stored in the sidecar file. A stored value of NoSum
// always passes.
func VerifyBlock(i int, stored uint32, p []byte) error {
	if sum := crc32.Checksum(p, castagnoli); sum != stored && stored != NoSum {
		return fmt.Errorf("block %d: stored %08x, computed %08x: %w", i, stored, sum, ErrChecksum)
	}
	return nil
}
