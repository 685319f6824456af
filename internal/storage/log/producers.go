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

// apply reflects a transactional batch in a table.
func (t *Transactions) apply(table *producer.Table, h *record.Header, batch []byte, now kafka.Timestamp) {
	if marker, ok := logfile.MarkerOf(h, batch); ok && !t.Plants(skipMarker) {
		table.ApplyEndTxn(*h, marker, now)
		return
	}
	table.Apply(*h, now)
}

// reloadTable makes the producer table reflect the log up to end: a table on
// disk at or below end, and the batches since.
func (l *Log) reloadTable(end kafka.Offset) error {
	l.mu.Lock()
	first := l.mu.segments[0].base
	l.mu.Unlock()
	table, _ := l.loadTable(end, first)
	return l.replay(table)
}

// replay applies the batches from table.End() on, and makes the table the log's. Nothing is appended meanwhile.
func (l *Log) replay(table *producer.Table) error {
	r := &rebuild{Table: table, l: l, now: l.now()}
	if err := r.catchUp(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transactions.installLocked(table, r.hole)
	l.transactions.skipped = r.skipped
	l.mu.sinceWindow = windowMinBytes // the next checkpoint writes it
	return nil
}

// rebuild makes a producer table from the headers of batches, and from the whole batches of segments with transactions.
type rebuild struct {
	*producer.Table
	l       *Log
	now     kafka.Timestamp
	through kafka.Offset // it has been over everything below
	hole    *hole
	skipped *hole // see Transactions

	s             *Segment // that it is in
	transactional bool     // of s
	batch         []byte   // the last one that was verified
}

// catchUp applies the batches that the log has from End on.
func (t *rebuild) catchUp() error {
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
		rot, err := t.segment(logfile.NewWalk(s, s.name, int64(e.Position), size), s.base, first, end)
		if err != nil {
			return err
		}
		if rot != nil {
			t.missed(end, rot)
			l.mu.Lock()
			s.unsaid = rot
			l.mu.Unlock()
		}
	}
	return nil
}

// missed notes that rot hides the batches from End up to an offset.
func (t *rebuild) missed(to kafka.Offset, rot *CorruptionError) {
	switch {
	case to <= t.End() || t.hole != nil:
	case !t.transactional:
		if t.skipped == nil && to > t.l.Start() {
			t.skipped = &hole{segment: t.s, end: to, rot: rot}
		}
	case to <= t.l.Start(): // those transactions were decided, and their markers may be in there
		*t.Table = *producer.NewAt(to)
	default:
		t.hole = &hole{segment: t.s, stable: t.End(), end: to, rot: rot}
		if first, open := t.FirstUnstable(t.End()); open {
			t.hole.stable = first
		}
	}
}

// segment steps over rot to the next batch that is whole: it costs the memory of who
// wrote there, and not the partition. What a producer sends again of it before a repair is stored
// again: it cannot be read where it was. The segment is [next, end). Where the walk begins further
// on, with a batch that the index knows, first is where that one ends.
func (t *rebuild) segment(w *logfile.Walk, next, first, end kafka.Offset) (rot *CorruptionError, err error) {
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
		if rot != nil {
			t.missed(h.BaseOffset, rot)
		}
		next = h.End()
		if known := t.End(); h.BaseOffset < known && next > known { // an empty batch took the place of several
			h.BaseOffset, h.LastOffsetDelta = known, int32(next-known-1)
		}
		switch {
		case h.BaseOffset < t.End():
		case h.Attributes.Transactional() && !h.Attributes.Control() && next <= t.l.Start():
			t.ApplyDecided(h, t.now) // it was when the start rose, and the cleaner may have removed its marker since
		case h.Attributes.Transactional():
			t.l.transactions.apply(t.Table, &h, t.batch, t.now)
		default:
			t.Apply(h, t.now)
		}
	}
}

// believes reports whether a header that the walk has passed can be right. A batch has as many
// records as offsets, unless a cleaner has removed some: then its checksum is asked. So it is
// wherever one wrong bit could open a transaction or leave one open.
func (t *rebuild) believes(w *logfile.Walk, h *record.Header) bool {
	if !t.transactional && !h.Attributes.Transactional() && (h.Count == h.LastOffsetDelta+1 || h.IsGap()) {
		return true
	}
	t.batch = slices.Grow(t.batch[:0], h.Size())[:h.Size()]
	return h.Count-1 <= h.LastOffsetDelta && vfs.ReadFull(w.From, t.batch, w.Position-int64(h.Size())) == nil &&
		record.Verify(t.batch) == nil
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
