package log

import (
	"errors"
	"fmt"
	"io"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// reloadTable makes the producer table reflect the log up to end: a table on
// disk at or below end, and the batches since.
func (l *Log) reloadTable(end kafka.Offset) error {
	l.mu.Lock()
	segments := l.mu.segments
	l.mu.Unlock()
	table, _ := l.loadTable(end, segments[0].base)
	if err := l.applyHeaders(table, segments, end); err != nil {
		return err
	}
	l.mu.Lock()
	l.mu.table = table
	l.mu.sinceWindow = windowMinBytes // the next checkpoint writes it
	l.mu.Unlock()
	return nil
}

// applyHeaders applies the batches in [table.End(), end) to the table.
func (l *Log) applyHeaders(table *producer.Table, segments []*Segment, end kafka.Offset) error {
	t := rebuild{table, l.now()}
	for _, s := range segments {
		l.mu.Lock()
		size, segmentEnd := s.size, s.end
		l.mu.Unlock()
		from := table.End()
		if segmentEnd <= from || s.base >= end {
			continue
		}
		var index []logfile.IndexEntry
		if err := l.needIndex(s, &index); err != nil {
			return err
		}
		e, inside := logfile.FloorEntry(index, int64(from-s.base))
		first := kafka.NoOffset
		if inside {
			first = s.base.Add(int64(e.Last) + 1)
		}
		rot, err := t.segment(logfile.NewWalk(s, s.name, int64(e.Position), size), s.base, first, segmentEnd)
		if err != nil {
			return err
		}
		if rot != nil {
			l.mu.Lock()
			s.unsaid = rot
			l.mu.Unlock()
		}
	}
	return nil
}

// rebuild makes a producer table from the headers of batches.
type rebuild struct {
	*producer.Table
	now kafka.Timestamp
}

// segment steps over rot to the next batch that is whole: it costs the memory of who
// wrote there, and not the partition. What a producer sends again of it is stored again:
// it cannot be read where it was. The segment is [next, end). Where the walk begins further
// on, with a batch that the index knows, first is where that one ends.
func (t rebuild) segment(w *logfile.Walk, next, first, end kafka.Offset) (rot *CorruptionError, err error) {
	defer w.Close()
	for {
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			return rot, nil
		}
		base := h.BaseOffset
		if first != kafka.NoOffset {
			next, first = first.Add(-int64(h.LastOffsetDelta)-1), kafka.NoOffset
		}
		if next != kafka.NoOffset {
			base = next // batches follow each other
		}
		if err == nil && (!t.believes(w, &h) || base.Add(int64(h.LastOffsetDelta)+1) > end) {
			w.Position -= int64(h.Size())
			err = w.Corrupt(base, fmt.Errorf("a batch of %d records at [%d, %d) in a segment that ends at %d",
				h.Count, h.BaseOffset, h.End(), end))
		}
		if c, ok := errors.AsType[*CorruptionError](err); ok {
			rot, next = c, kafka.NoOffset
			t.ForgetUnknown()
			if found, err := w.Resume(); err != nil || !found {
				return rot, err
			}
			continue
		}
		if err != nil {
			return rot, err
		}
		if h.BaseOffset != base { // no checksum covers it
			rot = &CorruptionError{File: w.Name, Position: w.Position - int64(h.Size()), Offset: base,
				Cause: fmt.Errorf("the batch says that it begins at %d", h.BaseOffset)}
			h.BaseOffset = base
		}
		next = h.End()
		if known := t.End(); h.BaseOffset < known && next > known { // an empty batch took the place of several
			h.BaseOffset, h.LastOffsetDelta = known, int32(next-known-1)
		}
		if h.BaseOffset >= t.End() {
			t.Apply(h, t.now)
		}
	}
}

// believes reports whether a header that the walk has passed can be right. A batch has as many
// records as offsets, unless a cleaner has removed some: then its checksum is asked.
func (t rebuild) believes(w *logfile.Walk, h *record.Header) bool {
	if h.Count == h.LastOffsetDelta+1 || h.IsGap() {
		return true
	}
	batch := make([]byte, h.Size())
	return h.Count <= h.LastOffsetDelta && vfs.ReadFull(w.From, batch, w.Position-int64(h.Size())) == nil && record.Verify(batch) == nil
}

// removeTables removes producer tables of offsets above end.
func (l *Log) removeTables(end kafka.Offset) error {
	within := func(list []kafka.Offset, i int) bool { return list[i] <= end }
	var err error
	if l.disk.windows, err = l.prune(l.disk.windows, logfile.SuffixWindow, within); err != nil {
		return err
	}
	l.disk.snapshots, err = l.prune(l.disk.snapshots, logfile.SuffixSnapshot, within)
	return err
}
