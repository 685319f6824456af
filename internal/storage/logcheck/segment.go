package logcheck

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// segment checks the i-th segment of the log, with its index and sidecar files.
func (c *check) segment(i int) error {
	name := c.inv.Logs[i]
	base := name.Base
	last := i == len(c.inv.Logs)-1
	if !last && c.inv.Logs[i+1].Base <= c.bounds.Start {
		c.add(KindLeftover, Note, name.File(logfile.SuffixLog), 0, errors.New("below the log start; the next start removes it"))
		return nil
	}
	if c.next == 0 && base <= c.bounds.Start {
		c.next = base
	}
	if base != c.next {
		severity, err := Fault, fmt.Errorf("begins at %d, the log before ends at %d: %w", base, c.next, logfile.ErrOrder)
		if c.unsealed && base > c.next && c.noted && c.next >= c.note.Point {
			severity, err = Warning, fmt.Errorf("%w; the journal may have what is missing", err)
		}
		c.add(KindGap, severity, name.File(logfile.SuffixLog), 0, err)
		c.next = base
	}
	f, err := c.fsys.OpenFile(name.Path(c.dir, logfile.SuffixLog), 0)
	if err != nil {
		return fmt.Errorf("check log: %w", err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return fmt.Errorf("check log: %w", err)
	}
	s := segmentCheck{check: c, SegmentName: name, size: size, last: last, file: f,
		known: batchSummary{end: base, maxTimestamp: kafka.NoTimestamp, maxLast: kafka.NoOffset}}
	if err := s.load(); err != nil {
		return err
	}
	return s.run()
}

// segmentCheck holds the state for checking one segment.
type segmentCheck struct {
	*check
	logfile.SegmentName
	size   int64
	last   bool
	file   vfs.File
	side   *logfile.Sidecar
	index  []logfile.IndexEntry
	times  []logfile.TimeEntry
	known  batchSummary
	epochs logfile.Epochs

	transactions transactionsCheck
}

// batchSummary holds the end offset and the largest timestamp of the batches read so far in a segment.
type batchSummary struct {
	end          kafka.Offset
	maxTimestamp kafka.Timestamp
	maxLast      kafka.Offset // the last offset of the batch with maxTimestamp
}

func (f *batchSummary) note(h *record.Header) {
	if !h.IsEmpty() && h.MaxTimestamp > f.maxTimestamp {
		f.maxTimestamp, f.maxLast = h.MaxTimestamp, h.End()-1
	}
	f.end = h.End()
}

// load reads the segment's sidecar and index files.
func (s *segmentCheck) load() error {
	var err error
	if s.side, err = logfile.ReadSidecar(s.fsys, s.Path(s.dir, logfile.SuffixSidecar)); err != nil {
		_, bad := errors.AsType[*logfile.CorruptionError](err)
		switch {
		case errors.Is(err, fs.ErrNotExist) && !s.last:
			s.add(KindSidecar, Warning, s.SegmentName.File(logfile.SuffixSidecar), 0, logfile.ErrMissing)
		case bad:
			s.add(KindSidecar, Fault, s.SegmentName.File(logfile.SuffixSidecar), 0, err)
		case !errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("check log: %w", err)
		}
		s.side = nil
	}
	b, err := s.readIndexFile(logfile.SuffixIndex, KindIndex)
	if err != nil {
		return err
	}
	if s.index, err = logfile.DecodeIndex(b, s.size); err != nil {
		s.add(KindIndex, s.severity(), s.SegmentName.File(logfile.SuffixIndex), 0, err)
	}
	if b, err = s.readIndexFile(logfile.SuffixTimeIndex, KindTimeIndex); err != nil {
		return err
	}
	if s.times, err = logfile.DecodeTimeIndex(b); err != nil {
		s.add(KindTimeIndex, s.severity(), s.SegmentName.File(logfile.SuffixTimeIndex), 0, err)
	}
	return s.transactions.load(s)
}

// severity returns the severity of a corrupt index. For a segment without a sidecar file it is only a warning,
// because the next start rebuilds the index.
func (s *segmentCheck) severity() Severity {
	if s.side == nil {
		return Warning
	}
	return Fault
}

func (s *segmentCheck) readIndexFile(suffix string, kind FindingKind) ([]byte, error) {
	b, err := vfs.ReadFile(s.fsys, s.Path(s.dir, suffix), logfile.SegmentBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		if s.size > 0 {
			s.add(kind, Warning, s.SegmentName.File(suffix), 0, logfile.ErrMissing)
		}
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("check log: %w", err)
	}
	return b, nil
}

// run verifies the segment's batches, and compares the indexes and the sidecar file with them.
func (s *segmentCheck) run() error {
	sc := logfile.Scan{From: s.file, Name: s.file.Name(), Size: s.size, Next: s.Base, Epoch: s.newest}
	for {
		at := sc.Position
		h, batch, err := sc.Batch()
		if errors.Is(err, io.EOF) {
			break
		}
		if _, bad := errors.AsType[*logfile.CorruptionError](err); bad {
			s.badBatch(err, sc.Next)
			break
		}
		if err != nil {
			return err
		}
		s.known.note(&h)
		s.epochs, _ = s.epochs.Assign(h.LeaderEpoch, h.BaseOffset)
		s.compare(h, at)
		s.compacted.note(&h)
		s.transactions.note(&h, batch, sc.Position)
	}
	s.transactions.finish(s, sc.Position == s.size)
	if i, ok := s.listed.Covering(s.Base); ok && s.listed[i].End != sc.Next && !s.bounds.Cutting {
		s.add(KindManifest, Fault, s.SegmentName.File(logfile.SuffixLog), 0,
			fmt.Errorf("ends at %d, the list of replaced segments says %d: %w", sc.Next, s.listed[i].End, logfile.ErrContent))
	}
	s.check.next, s.newest, s.unsealed = sc.Next, sc.Epoch, s.side == nil && s.SegmentName.ID == 0
	for _, e := range s.epochs {
		s.check.epochs, _ = s.check.epochs.Assign(e.Epoch, e.Start)
	}
	if len(s.index) > 0 || len(s.times) > 0 {
		s.add(KindIndex, s.severity(), s.SegmentName.File(logfile.SuffixIndex), 0,
			fmt.Errorf("%d index and %d time index entries name no batch: %w", len(s.index), len(s.times), logfile.ErrContent))
	}
	return s.compareSidecar()
}

// badBatch reports the first corrupt batch of the segment. The finding is only a warning if the segment has no
// sidecar file and the batch is not below the fsynced offset. Such a batch may be a torn write, which recovery
// truncates or repairs from the journal.
func (s *segmentCheck) badBatch(err error, offset kafka.Offset) {
	severity := Fault
	if s.side == nil && s.SegmentName.ID == 0 && (s.last && !s.noted || s.noted && offset >= s.note.Point) {
		severity = Warning
	}
	s.add(KindBatch, severity, s.SegmentName.File(logfile.SuffixLog), 0, err)
}

// compare checks the offset and time index entries that refer to the batch at the position `at`, and removes them
// from the lists of unchecked entries.
func (s *segmentCheck) compare(h record.Header, at int64) {
	last := int32(h.End() - 1 - s.Base)
	for len(s.index) > 0 && (s.index[0].Last <= last || int64(s.index[0].Position) <= at) {
		if e := s.index[0]; e.Last != last || int64(e.Position) != at {
			s.add(KindIndex, s.severity(), s.SegmentName.File(logfile.SuffixIndex), 0,
				fmt.Errorf("entry +%d at %d: the batch is +%d at %d: %w", e.Last, e.Position, last, at, logfile.ErrContent))
		}
		s.index = s.index[1:]
	}
	for len(s.times) > 0 && s.times[0].Last <= last {
		e := s.times[0]
		if e.Last != last || e.Timestamp != h.MaxTimestamp || e.Timestamp != s.known.maxTimestamp {
			s.add(KindTimeIndex, s.severity(), s.SegmentName.File(logfile.SuffixTimeIndex), 0,
				fmt.Errorf("entry +%d with %d: the batch is +%d with %d, largest so far %d: %w", e.Last, e.Timestamp, last,
					h.MaxTimestamp, s.known.maxTimestamp, logfile.ErrContent))
		}
		s.times = s.times[1:]
	}
}

func (s *segmentCheck) compareSidecar() error {
	if s.side == nil {
		return nil
	}
	name, side := s.SegmentName.File(logfile.SuffixSidecar), s.side
	if side.Key != s.check.id.Key || side.Base != s.Base || side.End != s.known.end || side.Size != s.size ||
		side.MaxTimestamp != s.known.maxTimestamp || side.MaxLast != s.known.maxLast {
		s.add(KindSidecar, Fault, name, 0, fmt.Errorf("says [%d, %d) of %d bytes, the segment has [%d, %d) of %d: %w",
			side.Base, side.End, side.Size, s.Base, s.known.end, s.size, logfile.ErrContent))
	}
	block := make([]byte, logfile.BlockSize)
	for i := range side.Blocks {
		at := int64(i) * logfile.BlockSize
		if at >= s.size {
			break
		}
		p := block[:min(logfile.BlockSize, s.size-at)]
		if err := vfs.ReadFull(s.file, p, at); err != nil {
			return fmt.Errorf("check log: %w", err)
		}
		if err := logfile.VerifyBlock(i, side.Blocks[i], p); err != nil {
			s.add(KindSidecar, Fault, s.SegmentName.File(logfile.SuffixLog), at, err)
		}
	}
	return nil
}
