package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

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

// checkRead compares [from, to), where that is read for the first time since the
// log was opened, with the sidecar's checksums, or, in a segment that has none
// yet, verifies its batches. What this process wrote is not looked at. Where something is
// known to be wrong, nothing is read.
func (l *Log) checkRead(s *Segment, from, to int64) error {
	if w := s.woundIn(from, to); w != nil {
		return w.rot(s)
	}
	l.mu.Lock()
	cold, size, inherited := s.checked != nil, s.size, from < s.inherited
	l.mu.Unlock()
	if inherited {
		return l.proveRead(s, from, to)
	}
	if !cold {
		return nil
	}
	first, last := int(from/logfile.BlockSize), int((min(to, size)-1)/logfile.BlockSize)
	for i := first; i <= last; i++ {
		if err := l.checkBlock(s, i, size, to); err != nil {
			return err
		}
	}
	return nil
}

// checkBlock checks block i of a segment that has a sidecar, unless it was
// checked before. What is read ends at stop.
func (l *Log) checkBlock(s *Segment, i int, size, stop int64) error {
	l.mu.Lock()
	done := s.checked != nil && s.checked[i/64]&(1<<(i%64)) != 0
	side, excused := s.side, int64(i)*logfile.BlockSize < s.excused
	l.mu.Unlock()
	if done {
		return nil
	}
	if excused {
		return l.proveBlock(s, i, stop)
	}
	if side == nil {
		var err error
		side, err = logfile.ReadSidecar(l.fsys, s.file(logfile.SuffixSidecar))
		if _, bad := errors.AsType[*CorruptionError](err); bad || errors.Is(err, fs.ErrNotExist) {
			l.forgetSidecar(s) // rot of the sidecar is not rot of the segment
			return nil
		}
		if err != nil {
			return fmt.Errorf("check segment %s: %w", s.name, err)
		}
	}
	if side.Size != size {
		return nil // cut meanwhile, and sealed anew
	}
	if side.Blocks[i] == logfile.NoSum {
		return l.proveBlock(s, i, stop)
	}
	block := make([]byte, min(logfile.BlockSize, size-int64(i)*logfile.BlockSize))
	err := s.readFull(block, int64(i)*logfile.BlockSize)
	if err == nil {
		if rot := side.VerifyBlock(i, block); rot != nil {
			err = &CorruptionError{File: s.name, Position: int64(i) * logfile.BlockSize, Offset: kafka.NoOffset, Cause: rot}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !s.sealed || s.size != size {
		return nil // cut meanwhile: the sidecar speaks of what is no more
	}
	s.side = side
	if err == nil && s.checked != nil {
		s.checked[i/64] |= 1 << (i % 64)
	}
	return err
}

// proveBlock verifies the batches of a block that no checksum can vouch for.
func (l *Log) proveBlock(s *Segment, i int, stop int64) error {
	var index []logfile.IndexEntry
	if err := l.needIndex(s, &index); err != nil {
		return err
	}
	l.mu.Lock()
	skip, size := s.skip, s.size
	l.mu.Unlock()
	from := max(logfile.FloorPosition(index, max(int64(i)*logfile.BlockSize-1, 0)), skip) // one before, for the chain
	sound, err := l.proveBatches(s, from, min(int64(i+1)*logfile.BlockSize, size))
	if _, rot := errors.AsType[*CorruptionError](err); rot && sound >= stop {
		return nil
	}
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.checked != nil {
		s.checked[i/64] |= 1 << (i % 64)
	}
	return nil
}

// forgetSidecar lets s be read as a segment without one is: consumers verify the
// batches' own checksums, and Check reports the sidecar.
func (l *Log) forgetSidecar(s *Segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.checked, s.side = nil, nil
}

// outdated turns an error about a segment that was deleted or cut away meanwhile
// into the answer for offsets that are not there.
func outdated(s *Segment, err error) error {
	if err == nil || !s.gone.Load() {
		return err
	}
	return fmt.Errorf("read segment %s, which is being deleted: %w", s.name, ErrOffsetOutOfRange)
}
