package log

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// checkRead verifies what of [from, to) may have come from the disk; see resident.go. Where something is known to be wrong,
// nothing is read.
func (l *Log) checkRead(s *Segment, from, to int64) error {
	if w := s.woundIn(from, to); w != nil {
		return w.rot(s)
	}
	if s.beforeRead(from, to) {
		return nil
	}
	return l.verifyDoubted(s, from, to)
}

// verifyDoubted compares what is not trusted of [from, to) with the sidecar's checksums, or, in a segment that has none,
// verifies its batches.
func (l *Log) verifyDoubted(s *Segment, from, to int64) error {
	l.mu.Lock()
	summed, size := s.sealed && !s.sidecarLost, s.size
	l.mu.Unlock()
	check := l.proveStretch
	if summed {
		check = l.checkBlocks
	}
	for to = min(to, size); from < to; {
		first, after, _ := s.trust.unverified(from, to, l.uptime())
		if first >= after {
			break
		}
		if err := check(s, first, after); err != nil {
			return err
		}
		from = after
	}
	return nil
}

// checkBlocks verifies the bytes [from, to) of a sealed segment, block by block.
func (l *Log) checkBlocks(s *Segment, from, to int64) error {
	for from < to {
		block := from - from%logfile.BlockSize
		next := min(block+logfile.BlockSize, to)
		check := l.checkBlock
		if s.woundIn(block, block+logfile.BlockSize) != nil { // its checksum is wrong, whatever the batches around the wound are
			check = l.proveStretch
		}
		if err := check(s, from, next); err != nil {
			return err
		}
		from = next
	}
	return nil
}

// checkBlock verifies [from, to), which lies in one block of a sealed segment: by the block's checksum, if it has one.
func (l *Log) checkBlock(s *Segment, from, to int64) error {
	i := int(from / logfile.BlockSize)
	at := int64(i) * logfile.BlockSize
	v, sound := s.trust.begin(at), int64(0)
	defer func() { s.trust.finish(v, sound, l.uptime()) }()
	sum, of, err := l.blockSum(s, i)
	if err != nil {
		return err
	}
	l.mu.Lock()
	size, changes := s.size, s.changes
	summed := sum != logfile.NoSum && s.sealed && s.index.edition == of && at >= s.excused
	l.mu.Unlock()
	if !summed {
		return l.proveStretch(s, from, to)
	}
	kept := proofBuffers.Get().(*[]byte)
	defer proofBuffers.Put(kept)
	*kept = slices.Grow((*kept)[:0], logfile.BlockSize)
	block := (*kept)[:min(logfile.BlockSize, size-at)]
	if err = s.readFull(block, at); err == nil {
		if rot := logfile.VerifyBlock(i, sum, block); rot != nil {
			err = &CorruptionError{File: s.name, Position: at, Offset: kafka.NoOffset, Cause: rot}
		}
	}
	if err == nil {
		sound = at + int64(len(block))
		return nil
	}
	s.trust.revoke(at, at+logfile.BlockSize)
	l.mu.Lock()
	changed := !s.sealed || s.changes != changes
	l.mu.Unlock()
	if changed { // the sidecar may speak of what is no more
		return l.proveStretch(s, from, to)
	}
	return err
}

// sumsPerPage is how many checksums of a sidecar are cached together: those of 64 MiB.
const sumsPerPage = 1024

// blockSum returns the checksum of a block of a sealed segment, and the edition that it is of. It is NoSum where the sidecar
// cannot be read. Rot of the sidecar is not rot of the segment: Check reports it.
func (l *Log) blockSum(s *Segment, block int) (uint32, edition, error) {
	l.mu.Lock()
	of, size, summed := s.index.edition, s.size, s.sealed && !s.sidecarLost
	l.mu.Unlock()
	if !summed || int64(block)*logfile.BlockSize >= size {
		return logfile.NoSum, of, nil
	}
	first := block - block%sumsPerPage
	key := cacheKey{of, sumsPage, int64(first)}
	if page, ok := l.cache.get(key).([]uint32); ok {
		return page[block-first], of, nil
	}
	side, err := logfile.ReadSidecar(l.fsys, s.file(logfile.SuffixSidecar))
	if _, bad := errors.AsType[*CorruptionError](err); err != nil && !bad && !errors.Is(err, fs.ErrNotExist) {
		return logfile.NoSum, of, fmt.Errorf("check segment %s: %w", s.name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.index.edition != of {
		return logfile.NoSum, of, nil
	}
	if s.sidecarLost = err != nil || side.Size != size; s.sidecarLost {
		return logfile.NoSum, of, nil
	}
	page := slices.Clone(side.Blocks[first:min(first+sumsPerPage, len(side.Blocks))])
	l.cache.put(key, page, 4*len(page))
	return page[block-first], of, nil
}

// outdated turns an error about a segment that was deleted or cut away meanwhile
// into the answer for offsets that are not there.
func outdated(s *Segment, err error) error {
	if err == nil || !s.gone.Load() {
		return err
	}
	return fmt.Errorf("read segment %s, which is being deleted: %w", s.name, ErrOffsetOutOfRange)
}
