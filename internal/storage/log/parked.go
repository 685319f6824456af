package log

import (
	"encoding/binary"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/storage/logfile"
)

// The checksums of an open segment's blocks wait for its sidecar, 64 KiB of them for each GiB. Checkpoints park them in a file that
// only this process believes: it is never synced, and a start removes it as a left-over. Without it, sealing reads the segment.

const (
	parkedSuffix = ".sums" + logfile.SuffixTmp
	// parkedAtOnce checksums are those of 16 MiB.
	parkedAtOnce = 256
	sumSize      = 4
)

// handOver moves the checksums of full blocks to where a checkpoint finds them, once there are many. The writer holds Log.mu.
func (b *blockSums) handOver(to *column[uint32]) {
	if len(b.full) >= parkedAtOnce {
		to.tail = append(to.tail, b.full...)
		b.parked, b.full = b.parked+len(b.full), nil
	}
}

// parkSums writes those that were handed over. The caller has the turn.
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

// parkedSums returns all that were handed over in a closed segment. Where the file does not give them back, all checksums
// of the segment count as missing. The caller has the turn.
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

// forgetSums leaves no checksum of the size bytes of s in memory or parked. The caller has the turn, and nobody appends to s.
func (l *Log) forgetSums(s *Segment, size int64) {
	s.position.sums.skip(size)
	l.removeParked(s)
	l.mu.Lock()
	defer l.mu.Unlock()
	s.parked = column[uint32]{}
}

// removeParked removes the file, where s has one.
func (l *Log) removeParked(s *Segment) {
	l.mu.Lock()
	has := s.parked.len() > 0
	l.mu.Unlock()
	if has {
		_ = removeIfThere(l.fsys, s.file(parkedSuffix)) // else the next start does
	}
}
