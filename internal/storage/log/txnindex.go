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

// segmentTransactions is the transaction index of a segment. A segment without a transactional batch has none, and no file for it.
// Sidecar and note say which of the two it is, so that a lost file is not taken for an empty one.
type segmentTransactions struct {
	// index is guarded by Log.mu. It is nil while it has to be read from its file, or rebuilt from the batches. Readers of a
	// sealed segment leave it nil, and have it from the cache.
	index   *logfile.TransactionIndex
	loading turn.Turn // a hundred readers rebuild it once
	// former is what the index said before the segment got a gap. It is guarded by Log.mu.
	former *logfile.TransactionList
}

// noteTransactional adds a transactional batch to the index.
func (s *segmentState) noteTransactional(h *record.Header, batch []byte) {
	if s.transactions == nil {
		s.transactions = &segmentTransactions{index: &logfile.TransactionIndex{}}
	}
	if x := s.transactions.index; x != nil {
		x.Note(h, batch)
	}
}

// isFull reports whether the index has outgrown segment.index.bytes, which bounds its memory, too.
func (x *segmentTransactions) isFull(c *Config) bool {
	return x != nil && x.index != nil && x.index.Size() > c.SegmentIndexBytes
}

// list returns the content of an index that is in memory, and nil for any other.
func (x *segmentTransactions) list() *logfile.TransactionList {
	if x == nil || x.index == nil {
		return nil
	}
	return new(x.index.List())
}

// drop forgets what is in memory.
func (x *segmentTransactions) drop() {
	if x != nil {
		x.index = nil
	}
}

func (t *Transactions) covered(k *segmentState) logfile.Covered {
	return logfile.Covered{Key: t.l.key, Base: k.origin, End: k.end, Size: k.size}
}

// consult calls look with the index of s, under Log.mu. It does nothing for a segment without transactions.
func (t *Transactions) consult(s *Segment, look func(*logfile.TransactionIndex)) error {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	held := s.transactions
	if held == nil {
		return nil
	}
	s.used.Store(true)
	index := t.heldLocked(s)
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
	look(index)
	return nil
}

// check makes sure that the index of s can be had.
func (t *Transactions) check(s *Segment) error {
	if err := t.consult(s, func(*logfile.TransactionIndex) {}); !errors.Is(err, ErrChanged) {
		return err
	}
	return nil
}

// load brings an index into memory: from its file, or else from the batches, and then it replaces the file.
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
		_ = t.write(s, &k, list, k.closed) // the index in memory is right, and without the file it is only rebuilt again
	}
	return index, nil
}

// heldLocked returns the index of s if it is in memory.
func (t *Transactions) heldLocked(s *Segment) *logfile.TransactionIndex {
	if index := s.transactions.loaded(); index != nil || s.transactions == nil || !s.sealed {
		return index
	}
	index, _ := t.l.cache.get(cacheKey{of: s.index.edition, kind: transactionIndex}).(*logfile.TransactionIndex)
	return index
}

// keepLocked keeps an index for readers: in the cache, unless appends or a checkpoint need it.
func (t *Transactions) keepLocked(s *Segment, index *logfile.TransactionIndex) {
	switch {
	case !s.sealed:
		s.transactions.index = index
	case s.transactions.index == nil:
		t.l.cache.put(cacheKey{of: s.index.edition, kind: transactionIndex}, index, index.Memory())
	}
}

// read is fetch for a caller who is about to change the segment or its files: the index stays in memory until a checkpoint.
func (t *Transactions) read(s *Segment) *logfile.TransactionIndex {
	return t.fetch(s, func(s *Segment, index *logfile.TransactionIndex) { s.transactions.index = index })
}

// fetch returns the index of s if it is in memory, or if its file can be read and covers exactly the batches that are there.
// Then it calls keep, under Log.mu.
func (t *Transactions) fetch(s *Segment, keep func(*Segment, *logfile.TransactionIndex)) *logfile.TransactionIndex {
	t.l.mu.Lock()
	k, held := s.segmentState, t.heldLocked(s)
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

// rebuild makes the index of s from its batches, and from those that are appended meanwhile. It skips nothing above the log
// start: damaged bytes may hold a marker.
func (t *Transactions) rebuild(s *Segment) (*logfile.TransactionIndex, error) {
	for looks := 0; ; looks++ {
		index, err := t.tryRebuild(s)
		if err == nil || looks == looksMax || !t.l.takeDown(err) {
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
	if scan.Position > 0 && scan.Position < scan.Size { // behind deleted batches that are damaged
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

// restore rebuilds the index of a segment that is not sealed, unless it is in memory: appends extend it there. Corruption
// leaves it lost until a reader finds the segment repaired. The caller has the turn.
func (t *Transactions) restore(s *Segment) error {
	t.l.mu.Lock()
	lost := s.transactions != nil && s.transactions.index == nil && !s.sealed
	t.l.mu.Unlock()
	if !lost {
		return nil
	}
	_, err := t.rebuild(s)
	if _, rot := errors.AsType[*CorruptionError](err); rot {
		return nil
	}
	return err
}

// write stores the index of the batches that k describes, durably for a closed segment. The caller has the turn.
func (t *Transactions) write(s *Segment, k *segmentState, list *logfile.TransactionList, durable bool) error {
	if list == nil {
		return nil
	}
	return t.l.extend(s, logfile.SuffixTransactions, list.Encode(t.covered(k)), 0, extension{durable: durable})
}

// remove deletes the file of an index that is no longer true.
func (t *Transactions) remove(s *Segment) error {
	return removeIfThere(t.l.fsys, s.file(logfile.SuffixTransactions))
}

// cut makes the index of s end where s ends now. The producer table knows which transactions the cut has opened again, which
// spares reading the segment, unless table and segment may differ. The caller has the turn, and has reloaded the table.
func (t *Transactions) cut(s *Segment) error {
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
