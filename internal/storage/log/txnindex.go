package log

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"holdfast/internal/platform/turn"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// segmentTransactions holds the transaction index of a segment. A segment without transactional batches has neither
// an index nor an index file. The sidecar file or the log's checkpoint file records which case applies, so that a
// lost index is not mistaken for an empty one.
type segmentTransactions struct {
	// index is nil while the index has to be read from its file or rebuilt from the batches. Readers of a sealed
	// segment leave the field nil and use the shared Cache. Log.mu guards the field.
	index   *logfile.TransactionIndex
	loading turn.Turn // ensures that concurrent readers rebuild the index only once
	// former is the content of the index before lost records in the segment were replaced by a gap. Log.mu guards
	// the field.
	former *logfile.TransactionList
}

// noteTransactional adds a transactional batch to the segment's transaction index.
func (s *segmentState) noteTransactional(h *record.Header, batch []byte) {
	if s.transactions == nil {
		s.transactions = &segmentTransactions{index: &logfile.TransactionIndex{}}
	}
	if x := s.transactions.index; x != nil {
		x.Note(h, batch)
	}
}

// isFull reports whether the transaction index exceeds segment.index.bytes. That limit also bounds the memory of
// the index.
func (x *segmentTransactions) isFull(c *Config) bool {
	return x != nil && x.index != nil && x.index.Size() > c.SegmentIndexBytes
}

// list returns the content of the transaction index, or nil if the index is not in memory.
func (x *segmentTransactions) list() *logfile.TransactionList {
	if x == nil || x.index == nil {
		return nil
	}
	return new(x.index.List())
}

// drop frees the in-memory transaction index.
func (x *segmentTransactions) drop() {
	if x != nil {
		x.index = nil
	}
}

func (t *Transactions) covered(k *segmentState) logfile.Covered {
	return logfile.Covered{Key: t.l.key, Base: k.origin, End: k.end, Size: k.size}
}

// consult calls `visit` with the transaction index of the segment s while holding Log.mu, and loads the index first
// if necessary. It does nothing for a segment without transactions.
func (t *Transactions) consult(s *Segment, visit func(*logfile.TransactionIndex)) error {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	held := s.transactions
	if held == nil {
		return nil
	}
	s.used.Store(true)
	index := t.inMemoryLocked(s)
	if index == nil {
		s.Retain()
		t.l.mu.Unlock()
		var err error
		index, err = t.load(s, held)
		s.Release()
		t.l.mu.Lock()
		if err != nil && (s.gone.Load() || !slices.Contains(t.l.mu.segments, s)) {
			return fmt.Errorf("read the transaction index of segment %s: %w", s.name, ErrChanged)
		}
		if err != nil {
			return err
		}
	}
	visit(index)
	return nil
}

// check returns an error if the transaction index of the segment s can be neither read nor rebuilt.
func (t *Transactions) check(s *Segment) error {
	if err := t.consult(s, func(*logfile.TransactionIndex) {}); !errors.Is(err, ErrChanged) {
		return err
	}
	return nil
}

// load brings a transaction index into memory from its file. If the file is unusable, load rebuilds the index from
// the batches and rewrites the file.
func (t *Transactions) load(s *Segment, held *segmentTransactions) (*logfile.TransactionIndex, error) {
	held.loading.Take()
	defer held.loading.End()
	if index := t.fetch(s, t.keepLocked); index != nil {
		return index, nil
	}
	if t.Plants(trustLostIndex) {
		return &logfile.TransactionIndex{}, nil
	}
	index, err := t.rebuild(s)
	if err != nil {
		return nil, err
	}
	t.l.takeTurn()
	defer t.l.endTurn()
	t.l.mu.Lock()
	k, list := s.segmentState, s.transactions.list()
	ours := k.sealed && t.l.usableLocked() == nil && slices.Contains(t.l.mu.segments, s)
	t.l.mu.Unlock()
	if ours {
		_ = t.write(s, &k, list, k.closed) // a failed write only means that the index is rebuilt again later
	}
	return index, nil
}

// inMemoryLocked returns the transaction index of s if the segment or the Cache holds it, and otherwise nil.
func (t *Transactions) inMemoryLocked(s *Segment) *logfile.TransactionIndex {
	if index := s.transactions.loaded(); index != nil || s.transactions == nil || !s.sealed {
		return index
	}
	index, _ := t.l.cache.get(cacheKey{of: s.index.edition, kind: transactionIndex}).(*logfile.TransactionIndex)
	return index
}

// keepLocked keeps a loaded transaction index for later readers. The index of a sealed segment goes into the Cache.
// Any other index stays with its segment, because appends and checkpoints need it.
func (t *Transactions) keepLocked(s *Segment, index *logfile.TransactionIndex) {
	switch {
	case !s.sealed:
		s.transactions.index = index
	case s.transactions.index == nil:
		t.l.cache.put(cacheKey{of: s.index.edition, kind: transactionIndex}, index, index.Memory())
	}
}

// read loads the transaction index of s like fetch, and keeps the index in memory until the next checkpoint. Use it
// before changing the segment or its files.
func (t *Transactions) read(s *Segment) *logfile.TransactionIndex {
	return t.fetch(s, func(s *Segment, index *logfile.TransactionIndex) { s.transactions.index = index })
}

// fetch returns the transaction index of s from memory, or from its file if the file covers exactly the segment's
// batches. On success it calls `keep` while holding Log.mu. Otherwise it returns nil.
func (t *Transactions) fetch(s *Segment, keep func(*Segment, *logfile.TransactionIndex)) *logfile.TransactionIndex {
	t.l.mu.Lock()
	k, held := s.segmentState, t.inMemoryLocked(s)
	if held != nil {
		keep(s, held)
	}
	t.l.mu.Unlock()
	if held != nil || k.transactions == nil {
		return held
	}
	list, of, err := logfile.ReadTransactions(t.l.fsys, s.file(logfile.SuffixTransactions))
	if err != nil || of != t.covered(&k) {
		return nil
	}
	index := logfile.NewTransactionIndex(list)
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	if s.changes != k.changes || s.size != k.size {
		return nil
	}
	keep(s, index)
	return index
}

func (x *segmentTransactions) loaded() *logfile.TransactionIndex {
	if x == nil {
		return nil
	}
	return x.index
}

// rebuild builds the transaction index of s from its batches, including those appended meanwhile. Corruption above
// the log start offset makes the rebuild fail, because corrupt bytes may hold a marker.
func (t *Transactions) rebuild(s *Segment) (*logfile.TransactionIndex, error) {
	for attempt := 0; ; attempt++ {
		index, err := t.tryRebuild(s)
		if err == nil || attempt == looksMax || !t.l.takeDown(err) {
			return index, err
		}
	}
}

func (t *Transactions) tryRebuild(s *Segment) (*logfile.TransactionIndex, error) {
	t.l.mu.Lock()
	changes, start := s.changes, t.l.mu.start
	scan := logfile.Scan{From: s, Name: s.name, Position: s.behindWounds(s.skip, start), Next: s.base, Epoch: kafka.NoLeaderEpoch}
	scan.Size = s.size
	t.l.mu.Unlock()
	if w := s.woundIn(scan.Position, scan.Size); w != nil {
		return nil, w.rot(s)
	}
	// the scan starts after corrupt batches that are below the log start offset
	if scan.Position > 0 && scan.Position < scan.Size {
		w := logfile.NewWalk(s, s.name, scan.Position, scan.Size)
		h, err := w.Next()
		w.Close()
		if err != nil {
			return nil, err
		}
		scan.Next = h.BaseOffset
	}
	for index := (&logfile.TransactionIndex{}); ; {
		h, batch, err := scan.Batch()
		if err == nil {
			index.Note(&h, batch)
			continue
		}
		t.l.mu.Lock()
		changed, whole := s.changes != changes, errors.Is(err, io.EOF) && s.size == scan.Size
		if scan.Size = s.size; whole && !changed {
			s.transactions.index, s.transactions.former = index, nil
		}
		t.l.mu.Unlock()
		switch {
		case changed:
			return nil, fmt.Errorf("rebuild the transaction index of segment %s: %w", s.name, ErrChanged)
		case whole:
			return index, nil
		case vfs.BadSector(err):
			return nil, &CorruptionError{File: s.name, Position: scan.Position, Offset: scan.Next, Cause: err}
		case !errors.Is(err, io.EOF):
			return nil, fmt.Errorf("rebuild transaction index: %w", err)
		}
	}
}

// restore rebuilds the transaction index of an unsealed segment if the index is not in memory, where appends need
// it. If the segment is corrupt, the index stays missing until a reader finds the segment repaired. The caller must
// hold the log's turn lock.
func (t *Transactions) restore(s *Segment) error {
	t.l.mu.Lock()
	lost := s.transactions != nil && s.transactions.index == nil && !s.sealed
	t.l.mu.Unlock()
	if !lost {
		return nil
	}
	_, err := t.rebuild(s)
	if _, corrupt := errors.AsType[*CorruptionError](err); corrupt {
		return nil
	}
	return err
}

// write stores the transaction index of the batches that the snapshot k describes. For a closed segment the file
// must be made durable. The caller must hold the log's turn lock.
func (t *Transactions) write(s *Segment, k *segmentState, list *logfile.TransactionList, durable bool) error {
	if list == nil {
		return nil
	}
	return t.l.extend(s, logfile.SuffixTransactions, list.Encode(t.covered(k)), 0, extension{durable: durable})
}

// remove deletes the segment's transaction index file, once the file is out of date.
func (t *Transactions) remove(s *Segment) error {
	return removeIfThere(t.l.fsys, s.file(logfile.SuffixTransactions))
}

// truncateIndex truncates the transaction index of s to the segment's new end offset. The producer table shows
// which transactions are open again, so the segment is read only if table and segment may disagree. The caller must
// hold the log's turn lock, and must have reloaded the producer table.
func (t *Transactions) truncateIndex(s *Segment) error {
	t.l.mu.Lock()
	if s.transactions != nil {
		s.transactions.former = nil
	}
	switch index := s.transactions.loaded(); {
	case index == nil || t.Plants(keepCutMarkers):
	case s.id != 0 || t.hole != nil || len(t.l.mu.given) > 0:
		s.transactions.drop()
	default:
		var begun []logfile.Transaction
		for _, p := range t.l.mu.table.Producers() {
			if p.TxnFirst >= s.base {
				begun = append(begun, logfile.Transaction{Producer: p.ID, First: p.TxnFirst})
			}
		}
		s.transactions.index = index.CutSuffix(s.end, begun)
	}
	t.l.mu.Unlock()
	if s.gone.Load() {
		return nil
	}
	return t.restore(s)
}
