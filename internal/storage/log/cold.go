package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
)

// needIndex makes the index of a sealed segment available and stores it in
// index. Of all sealed segments of a log, those that were not read since the
// last checkpoint give their index back.
func (l *Log) needIndex(s *Segment, index *[]logfile.IndexEntry) error {
	l.mu.Lock()
	loaded := s.indexLoaded
	*index = s.index
	l.mu.Unlock()
	if loaded {
		return nil
	}
	entries, times, err := l.loadIndexes(s)
	if err != nil {
		return err
	}
	l.mu.Lock()
	if !s.indexLoaded {
		s.index, s.times, s.indexLoaded = entries, times, true
	}
	*index = s.index
	l.mu.Unlock()
	return nil
}

// loadIndexes reads the index files of a sealed segment. What does not match the
// sidecar is made anew from the segment.
func (l *Log) loadIndexes(s *Segment) ([]logfile.IndexEntry, []logfile.TimeEntry, error) {
	l.mu.Lock()
	size, indexCRC, timesCRC := s.size, s.indexCRC, s.timesCRC
	l.mu.Unlock()
	index, err := readChecked(l.fsys, s.file(logfile.SuffixIndex), indexCRC)
	if err != nil {
		return nil, nil, err
	}
	times, err := readChecked(l.fsys, s.file(logfile.SuffixTimeIndex), timesCRC)
	if err != nil {
		return nil, nil, err
	}
	if index != nil && times != nil {
		entries, err1 := logfile.DecodeIndex(index, size)
		stamps, err2 := logfile.DecodeTimeIndex(times)
		if err1 == nil && err2 == nil {
			return entries, stamps, nil
		}
	}
	fresh, _, err := l.reindex(s, size)
	return fresh.index, fresh.times, err
}

// readChecked returns the content of a file with the checksum given, nil where
// it has another one or does not exist.
func readChecked(fsys vfs.FS, name string, crc uint32) ([]byte, error) {
	b, err := vfs.ReadFile(fsys, name, logfile.SegmentBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read index: %w", err)
	}
	if bin.CRC32C(b) != crc {
		return nil, nil
	}
	return b, nil
}

// reindex makes the indexes of a segment from its headers, but those that nobody needs. It
// passes by what is wrong: without an entry behind that, everything there would count as wrong.
// whole says that it has seen every batch.
func (l *Log) reindex(s *Segment, size int64) (fresh segmentState, whole bool, err error) {
	fresh = segmentState{origin: s.base, end: s.base, maxTimestamp: kafka.NoTimestamp, maxLast: kafka.NoOffset}
	interval := int64(l.settings().IndexIntervalBytes)
	l.mu.Lock()
	skip, end := s.skip, s.end
	l.mu.Unlock()
	w := logfile.NewWalk(s, s.name, skip, size)
	defer w.Close()
	behind := rest{from: s, name: s.name, size: size}
	whole = skip == 0
	for {
		at := w.Position
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			fresh.noteTime()
			return fresh, whole, nil
		}
		if _, rot := errors.AsType[*CorruptionError](err); rot {
			var r run
			var found bool
			if r, found, err = behind.find(at, fresh.end, end, end); err == nil && !found {
				r.at = size
			}
			w.Position, whole = r.at, false
			if err == nil {
				continue
			}
		}
		if err != nil {
			return segmentState{}, false, err
		}
		fresh.noteBatch(&h, at, interval)
	}
}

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
	from, to, _ = s.trust.doubt(from, min(to, size), l.uptime())
	if from < to && !summed {
		return l.proveStretch(s, from, to)
	}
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
	revocations := s.trust.revocations()
	side, err := l.needSidecar(s)
	if err != nil {
		return err
	}
	i := int(from / logfile.BlockSize)
	at := int64(i) * logfile.BlockSize
	l.mu.Lock()
	size, changes := s.size, s.changes
	summed := side != nil && s.sealed && side.Size == size && at < size && at >= s.excused && side.Blocks[i] != logfile.NoSum
	l.mu.Unlock()
	if !summed {
		return l.proveStretch(s, from, to)
	}
	kept := proofBuffers.Get().(*[]byte)
	defer proofBuffers.Put(kept)
	*kept = slices.Grow((*kept)[:0], logfile.BlockSize)
	block := (*kept)[:min(logfile.BlockSize, size-at)]
	if err = s.readFull(block, at); err == nil {
		if rot := side.VerifyBlock(i, block); rot != nil {
			err = &CorruptionError{File: s.name, Position: at, Offset: kafka.NoOffset, Cause: rot}
		}
	}
	if err == nil {
		s.trust.noteVerified(at, at+int64(len(block)), l.uptime(), revocations)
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

// needSidecar returns the sidecar of a sealed segment, or nil if it cannot be read. Rot of the sidecar is not rot of the
// segment: Check reports it.
func (l *Log) needSidecar(s *Segment) (*logfile.Sidecar, error) {
	l.mu.Lock()
	side, lost, changes := s.side, s.sidecarLost, s.changes
	l.mu.Unlock()
	if side != nil || lost {
		return side, nil
	}
	side, err := logfile.ReadSidecar(l.fsys, s.file(logfile.SuffixSidecar))
	if _, bad := errors.AsType[*CorruptionError](err); bad || errors.Is(err, fs.ErrNotExist) {
		side, err = nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("check segment %s: %w", s.name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !s.sealed || s.changes != changes {
		return nil, nil
	}
	s.side, s.sidecarLost = side, side == nil
	return side, nil
}

// outdated turns an error about a segment that was deleted or cut away meanwhile
// into the answer for offsets that are not there.
func outdated(s *Segment, err error) error {
	if err == nil || !s.gone.Load() {
		return err
	}
	return fmt.Errorf("read segment %s, which is being deleted: %w", s.name, ErrOffsetOutOfRange)
}
