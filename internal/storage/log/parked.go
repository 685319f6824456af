package log

import (
	"encoding/binary"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/storage/logfile"
)

// The block checksums of a segment take 64 KiB per GiB until they are written to its sidecar file. To save memory,
// checkpoints move them to a temporary file, which is called parking. The file is never fsynced, and the next start
// deletes it. If the file is lost, sealing recomputes the checksums from the segment.

const (
	parkedSuffix = ".sums" + logfile.SuffixTmp
	// parkedAtOnce is the number of block checksums that are moved to the temporary file together. They cover 16
	// MiB of the segment.
	parkedAtOnce = 256
	sumSize      = 4
)

// handOver moves the checksums of full blocks to the list that the next checkpoint writes, once parkedAtOnce have
// accumulated. The log's writer calls it while holding Log.mu.
func (b *blockSums) handOver(to *indexColumn[uint32]) {
	if len(b.full) >= parkedAtOnce {
		to.tail = append(to.tail, b.full...)
		b.parked, b.full = b.parked+len(b.full), nil
	}
}

// parkSums appends the block checksums from handOver to the segment's temporary checksum file. The caller must hold
// the log's turn lock.
func (l *Log) parkSums(s *Segment) error {
	l.mu.Lock()
	c := s.parked
	l.mu.Unlock()
	if len(c.tail) == 0 {
		return nil
	}
	var p []byte
	for _, sum := range c.tail {
		p = binary.BigEndian.AppendUint32(p, sum)
	}
	if err := l.extend(s, parkedSuffix, p, int64(c.stored)*sumSize, extension{}); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s.parked.noteStored(len(c.tail), p)
	return nil
}

// parkedSums returns all block checksums of a closed segment that went through handOver. If the temporary file is
// unreadable or corrupt, all checksums of the segment count as missing. The caller must hold the log's turn lock.
func (l *Log) parkedSums(s *Segment) (sums []uint32) {
	l.mu.Lock()
	c := s.parked
	l.mu.Unlock()
	crc := uint32(0)
	err := readPages(s, filePart{parkedSuffix, 0, c.stored * sumSize}, sumsPerPage*sumSize, func(p []byte) error {
		for crc = bin.UpdateCRC32C(crc, p); len(p) > 0; p = p[sumSize:] {
			sums = append(sums, binary.BigEndian.Uint32(p))
		}
		return nil
	})
	if err != nil || crc != c.crc {
		l.forgetSums(s, s.position.size)
		return nil
	}
	return append(sums, c.tail...)
}

// forgetSums discards the block checksums of the first `size` bytes of s, both in memory and in the temporary file.
// The caller must hold the log's turn lock, and no append to s may be running.
func (l *Log) forgetSums(s *Segment, size int64) {
	s.position.sums.skip(size)
	l.removeParked(s)
	l.mu.Lock()
	defer l.mu.Unlock()
	s.parked = indexColumn[uint32]{}
}

// removeParked deletes the temporary checksum file of the segment s, if there is one.
func (l *Log) removeParked(s *Segment) {
	l.mu.Lock()
	has := s.parked.len() > 0
	l.mu.Unlock()
	if has {
		_ = removeIfThere(l.fsys, s.file(parkedSuffix)) // if this fails, the next start removes the file
	}
}
