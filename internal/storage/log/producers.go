package log

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// apply updates a producer table with a transactional batch, which may be a marker.
func (t *Transactions) apply(table *producer.Table, h *record.Header, batch []byte, now kafka.Timestamp) {
	if marker, ok := logfile.MarkerOf(h, batch); ok && !t.Plants(skipMarker) {
		table.ApplyEndTxn(*h, marker, now)
		return
	}
	table.Apply(*h, now)
}

// reloadTable rebuilds the producer table for the log up to the offset `end`. It loads a stored table at or below
// `end`, and replays the later batches.
func (l *Log) reloadTable(end kafka.Offset) error {
	l.mu.Lock()
	first := l.mu.segments[0].base
	l.mu.Unlock()
	table, _ := l.loadTable(end, first)
	return l.replay(table)
}

// replay applies the batches from table.End() on, and installs the result as the log's producer table. No append
// may run during the call.
func (l *Log) replay(table *producer.Table) error {
	r := &tableRebuild{Table: table, l: l, now: l.now()}
	if err := r.catchUp(); err != nil {
		return err
	}
	l.restoreChecksums(table)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transactions.installLocked(table, r.hole, r.skipped)
	l.mu.sinceWindow = windowMinBytes // makes the next checkpoint store the table
	return nil
}

// tableRebuild rebuilds a producer table from batch headers. In segments with transactions it reads and verifies
// whole batches.
type tableRebuild struct {
	*producer.Table
	l       *Log
	now     kafka.Timestamp
	through kafka.Offset // all offsets below this have been scanned
	hole    *hole
	skipped *hole // corruption skipped in a segment without transactions

	s             *Segment // the segment being scanned
	transactional bool     // true if that segment has transactions
	batch         []byte   // the last batch whose checksum was verified
}

// catchUp applies the log's batches from the end offset of the producer table to the log end offset.
func (t *tableRebuild) catchUp() error {
	l := t.l
	l.mu.Lock()
	segments := l.mu.segments
	l.mu.Unlock()
	for _, s := range segments {
		l.mu.Lock()
		size, end := s.size, s.end
		t.s, t.transactional = s, s.transactions != nil
		l.mu.Unlock()
		from := max(t.End(), t.through)
		if t.through = max(t.through, end); end <= from {
			continue
		}
		index := l.indexOf(s)
		e, inside, err := index.floorEntry(s, endsBy(s, from))
		if err != nil {
			return err
		}
		first := kafka.NoOffset
		if inside {
			first = s.base.Add(int64(e.Last) + 1)
		}
		corruption, err := t.replaySegment(logfile.NewWalk(s, s.name, int64(e.Position), size), s.base, first, end)
		if err != nil {
			return err
		}
		if corruption != nil {
			t.noteMissed(end, corruption)
			l.mu.Lock()
			s.unsaid = corruption
			l.mu.Unlock()
		}
	}
	return nil
}

// noteMissed records that corruption hides the batches between the end offset of the producer table and the offset
// `to`.
func (t *tableRebuild) noteMissed(to kafka.Offset, corruption *CorruptionError) {
	switch {
	case to <= t.End() || t.hole != nil:
	case !t.transactional:
		if t.skipped == nil && to > t.l.Start() {
			t.skipped = &hole{segment: t.s, end: to, corruption: corruption}
		}
	case to <= t.l.Start(): // transactions below the log start offset have ended, but their markers may be in the corrupt range
		*t.Table = *producer.NewAt(to)
	default:
		t.hole = &hole{segment: t.s, stable: t.End(), end: to, corruption: corruption}
		if first, open := t.FirstUnstable(t.End()); open {
			t.hole.stable = first
		}
	}
}

// replaySegment applies the batches of the segment with the offsets [next, end) to the table. If the walk starts at
// an indexed batch within the segment, `first` is the end offset of that batch. Corrupt bytes are skipped, which
// loses the producer state for those batches until the repair (see HiddenBatches), but keeps the partition online.
func (t *tableRebuild) replaySegment(w *logfile.Walk, next, first, end kafka.Offset) (corruption *CorruptionError, err error) {
	defer w.Close()
	for {
		h, err := w.Next()
		if errors.Is(err, io.EOF) {
			return corruption, nil
		}
		base := h.BaseOffset
		if first != kafka.NoOffset {
			next, first = first.Add(-int64(h.LastOffsetDelta)-1), kafka.NoOffset
		}
		if next != kafka.NoOffset {
			base = next // the offsets of consecutive batches are contiguous
		}
		if err == nil && (!t.isPlausible(w, &h) || base.Add(int64(h.LastOffsetDelta)+1) > end) {
			w.Position -= int64(h.Size())
			err = w.Corrupt(base, fmt.Errorf("a batch of %d records at [%d, %d) in a segment that ends at %d",
				h.Count, h.BaseOffset, h.End(), end))
		}
		if c, ok := errors.AsType[*CorruptionError](err); ok {
			corruption, next = c, kafka.NoOffset
			t.ForgetUnknown()
			if found, err := w.Resume(); err != nil || !found {
				return corruption, err
			}
			continue
		}
		if err != nil {
			return corruption, err
		}
		if h.BaseOffset != base { // the batch checksum does not cover the base offset
			corruption = &CorruptionError{File: w.Name, Position: w.Position - int64(h.Size()), Offset: base,
				Cause: fmt.Errorf("the batch says that it begins at %d", h.BaseOffset)}
			h.BaseOffset = base
		}
		if corruption != nil {
			t.noteMissed(h.BaseOffset, corruption)
		}
		next = h.End()
		// The table ends inside this batch. It is an empty one that has replaced several, or one that the table need not remember.
		if known := t.End(); h.BaseOffset < known && next > known {
			h.BaseOffset, h.LastOffsetDelta, h.ProducerID = known, int32(next-known-1), kafka.NoProducerID
		}
		switch {
		case h.BaseOffset < t.End():
		case h.Attributes.Transactional() && !h.Attributes.Control() && next <= t.l.Start():
			// the transaction had ended when the log start offset rose, and compaction may have removed its marker
			// since
			t.ApplyDecided(h, t.now)
		case h.Attributes.Transactional():
			t.l.transactions.apply(t.Table, &h, t.batch, t.now)
		default:
			t.Apply(h, t.now)
		}
	}
}

// isPlausible reports whether the batch header that the walk has just read can be trusted. A batch with as many
// records as offsets is accepted without reading it, and a compacted batch must pass its checksum. The checksum is
// also verified wherever one flipped bit could open a transaction or leave one open.
func (t *tableRebuild) isPlausible(w *logfile.Walk, h *record.Header) bool {
	if !t.transactional && !h.Attributes.Transactional() && (h.Count == h.LastOffsetDelta+1 || h.IsGap()) {
		return true
	}
	t.batch = slices.Grow(t.batch[:0], h.Size())[:h.Size()]
	return h.Count-1 <= h.LastOffsetDelta && vfs.ReadFull(w.From, t.batch, w.Position-int64(h.Size())) == nil &&
		record.Verify(t.batch) == nil
}

// removeTables deletes the stored producer tables for offsets above `end`.
func (l *Log) removeTables(end kafka.Offset) error {
	within := func(list []kafka.Offset, i int) bool { return list[i] <= end }
	err := l.forgetChecksumsAbove(end)
	if err != nil {
		return err
	}
	if l.disk.windows, err = l.prune(l.disk.windows, logfile.SuffixWindow, within); err != nil {
		return err
	}
	l.disk.snapshots, err = l.prune(l.disk.snapshots, logfile.SuffixSnapshot, within)
	return err
}
