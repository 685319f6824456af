package log

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sort"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/permit"
)

// Wound is a stretch of a segment in which stored bytes are wrong: one batch, or all up
// to the next one that is known to be right. Every replica has the
// same bytes of committed records, so that those of another one can take its place.
type Wound struct {
	// From and To are the offsets that belong there, [From, To).
	From, To kafka.Offset
	// Position and Size are its place in the segment, in bytes.
	Position, Size int64
	// Deleted: it begins below the log start, which From is then: other replicas may have
	// nothing before it. What belongs there ends with the wound.
	Deleted bool
	// parts are what is wrong in it, where batches between them look intact. nil: all of it.
	parts   []Wound
	segment kafka.Offset
	cuts    int
}

// Wound finds the first one around what rot names, and takes down all that it sees, so that
// nobody reads there. It is nil where nothing is wrong, or not any more: the segment may be
// deleted, or mended. A *CorruptionError says that there is rot which no other replica can
// help with: what is below the log start nobody has.
func (l *Log) Wound(rot *CorruptionError) (*Wound, error) {
	s := l.holdNamed(rot.File)
	if s == nil {
		return nil, nil
	}
	defer s.Release()
	x, err := l.examine(s)
	if err != nil {
		return nil, err
	}
	if x.half != nil {
		return x.half, nil
	}
	from := max(rot.Position-rot.Walked, 0) / logfile.BlockSize * logfile.BlockSize // a block's bytes share a checksum
	to := min(rot.Position/logfile.BlockSize*logfile.BlockSize+logfile.BlockSize, x.size)
	from, to = s.aroundWounds(from, to)
	found := x.find(from, min(to, x.size))
	if s.gone.Load() {
		return nil, nil
	}
	l.noteWounds(x, from, to, found)
	if len(found) > 0 {
		return &found[0], nil
	}
	l.mu.Lock()
	if l.mu.cuts == x.cuts {
		s.skip = max(s.skip, x.skip)
		s.excused = max(s.excused, min(to, (x.skip+logfile.BlockSize-1)/logfile.BlockSize*logfile.BlockSize))
	}
	l.mu.Unlock()
	return nil, l.checkRead(s, from, to)
}

// Place is where a scrub comes by the wound.
func (w *Wound) Place() ScrubPlace {
	return ScrubPlace{Segment: w.segment, Block: int(w.Position / logfile.BlockSize)}
}

// holdNamed retains the segment with a file name, nil when there is none.
func (l *Log) holdNamed(file string) *Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.mu.segments {
		if s.name == file {
			s.Retain()
			return s
		}
	}
	return nil
}

// examination is a look at a segment that does not trust it.
type examination struct {
	s      *Segment
	size   int64
	half   *Wound
	skip   int64 // behind the last batch below the log start
	end    kafka.Offset
	start  kafka.Offset // of the log
	index  []logfile.IndexEntry
	epochs logfile.Epochs
	cuts   int
	batch  []byte
}

func (l *Log) examine(s *Segment) (*examination, error) {
	all, err := l.wholeIndex(s)
	x := &examination{s: s, index: all.offsets}
	if _, rot := errors.AsType[*CorruptionError](err); err != nil && !rot {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	x.epochs, x.cuts, x.start, x.size, x.end = l.mu.epochs, l.mu.cuts, l.mu.start, s.size, s.end
	if s.half != nil {
		half := *s.half
		half.cuts = x.cuts // none of them touched it
		x.half = &half
	}
	return x, nil
}

// look reads the batch at a position. It is false where there is none that is right.
func (x *examination) look(at int64) (record.Header, bool) {
	var head [record.HeaderSize]byte
	if at+record.HeaderSize > x.size || x.s.readFull(head[:], at) != nil {
		return record.Header{}, false
	}
	h, err := record.ParseHeader(head[:])
	if err != nil || at+int64(h.Size()) > x.bound(at) {
		return h, false
	}
	if h.Size() > cap(x.batch) {
		x.batch = make([]byte, h.Size())
	}
	x.batch = x.batch[:h.Size()]
	if x.s.readFull(x.batch, at) != nil || record.Verify(x.batch) != nil {
		return h, false
	}
	epoch, known := x.epochs.At(h.End() - 1)
	return h, !known || epoch == h.LeaderEpoch
}

// bound is where a batch at a position ends at the latest: before the next that the index has.
func (x *examination) bound(at int64) int64 {
	i := sort.Search(len(x.index), func(i int) bool { return int64(x.index[i].Position) > at })
	if i < len(x.index) {
		return min(int64(x.index[i].Position), x.size)
	}
	return x.size
}

// indexed reads the batch of an index entry, which says where it ends.
func (x *examination) indexed(e logfile.IndexEntry) (record.Header, bool) {
	h, ok := x.look(int64(e.Position))
	return h, ok && h.End() == x.s.base.Add(int64(e.Last)+1)
}

// find goes over the batches of [position, stop), from the last one before it that the index
// vouches for, and returns the wounds that reach above the log start.
func (x *examination) find(position, stop int64) (found []Wound) {
	at, next := int64(0), x.s.base
	for i := len(x.index) - 1; i >= 0; i-- {
		if int64(x.index[i].Position) > position {
			continue
		}
		if h, ok := x.indexed(x.index[i]); ok {
			at, next = int64(x.index[i].Position), h.BaseOffset
			break
		}
	}
	for at < stop {
		h, ok := x.look(at)
		if ok && h.BaseOffset == next {
			at, next = at+int64(h.Size()), h.End()
			x.passed(at, next)
			continue
		}
		ends, islands := x.borders(border{at, next})
		for _, end := range ends {
			if end.next > x.start {
				found = append(found, x.rangeAround(border{at, next}, end, islands))
			}
			at, next = end.at, end.next
			x.passed(at, next)
		}
	}
	return found
}

// passed notes how far everything is deleted.
func (x *examination) passed(position int64, next kafka.Offset) {
	if next <= x.start {
		x.skip = position
	}
}

// Admit comes before Heal, with the batches of a replica that has told donor. Where one of the two was compacted, they must fill
// the wound, or it is logfile.ErrContent: a part that fits could lack a tombstone, or bring back the value that one has deleted.
// They may lack what later records have superseded there, so the ledger inherits that first.
func (l *Log) Admit(w *Wound, batches []byte, donor compaction.PeerState) error {
	if max(donor.SupersedeEnd, donor.Reaped, l.CompactionState().Reaped) > w.From && int64(len(batches)) != w.Size {
		return fmt.Errorf("another replica has %d bytes in the place of %d: %w", len(batches), w.Size, logfile.ErrContent)
	}
	if donor.Reaped > w.From && holdsGap(batches) { // see compaction.Ledger.BeforeLoss
		return fmt.Errorf("a compacted replica has given the records up: %w", logfile.ErrContent)
	}
	if donor.SupersedeEnd <= w.From {
		return nil
	}
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	return l.storeLedger(l.Ledger().Inherit(min(donor.SupersedeEnd, l.End()), 0))
}

// Heal puts batches of another replica in the place of a wound, as far as they reach, and
// makes them durable. They are whole ones from w.From on. What does not fit exactly, or is
// not what the leader epochs here say, is a *CorruptionError, and nothing is written.
//
// A crash meanwhile leaves bytes that are right where there were wrong ones, or the wrong
// ones; a later look finds these again.
func (l *Log) Heal(w *Wound, batches []byte) error {
	l.takeTurn()
	defer l.endTurn()
	if err := l.usable(); err != nil {
		return err
	}
	s, all := l.stillThere(w)
	if s == nil {
		return nil
	}
	defer s.Release()
	fits, position, next, err := w.fitting(batches, all)
	if err != nil {
		return logfile.InFile(s.name, err)
	}
	gap, healed := holdsGap(fits), fits
	if gap && s == l.active() {
		return fmt.Errorf("repair segment %s: %w", s.name, ErrOpen)
	}
	if gap {
		if _, err := l.grant(permit.RecordedLost, w.From, next); err != nil {
			return err
		}
	}
	// A bad sector can only be written as a whole. What is before, nobody needs.
	if whole := max(w.Position, position/vfs.BlockSize*vfs.BlockSize); whole < position {
		fits, position = append(make([]byte, position-whole), fits...), whole
	}
	if err := s.WriteOut(); err != nil { // what waits in memory would come on top
		return fmt.Errorf("repair segment %s: %w", s.name, err)
	}
	l.mu.Lock()
	s.half = w
	l.mu.Unlock()
	if gap { // somebody may know more of what was there
		err = l.setAside(s, s.base, position, position+int64(len(fits)))
	}
	if err == nil && gap {
		err = l.forgetShape(s)
	}
	if err == nil {
		err = l.overwrite(s, w.toSectorEnd(s, fits, position), position)
	}
	if err == nil && gap {
		err = l.transactions.remove(s)
	}
	if err != nil {
		return fmt.Errorf("repair segment %s: %w", s.name, err)
	}
	l.mu.Lock()
	s.half = nil
	s.healedLocked(w, position+int64(len(fits)), next)
	if gap {
		l.mu.given = l.mu.given.Gaps(healed)
		s.transactions.invalidateLocked()
	}
	s.index.edition = l.cache.newEdition() // a cached index may be made of headers that were wrong
	l.changedLocked()
	l.mu.Unlock()
	if gap {
		err = errors.Join(l.learnShape(s), l.transactions.restore(s))
	}
	return err
}

// toSectorEnd fills p up where it ends in a bad sector of the wound, which can only be written as a whole. The filling is no
// batch, so the rest stays a wound.
func (w *Wound) toSectorEnd(s *Segment, p []byte, position int64) []byte {
	end := position + int64(len(p))
	rest := min((end+vfs.BlockSize-1)/vfs.BlockSize*vfs.BlockSize, w.Position+w.Size) - end
	if rest <= 0 || s.readFull(make([]byte, rest), end) == nil {
		return p
	}
	return slices.Concat(p, bytes.Repeat([]byte{0xff}, int(rest)))
}

// overwrite puts p in the place of as many bytes, durably.
func (l *Log) overwrite(s *Segment, p []byte, position int64) error {
	f, err := l.fsys.OpenFile(s.name, vfs.Write)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(p, position)
	if err == nil {
		err = f.SyncData()
	}
	if err != nil && !harmless(err) {
		l.fail(err)
	}
	return errors.Join(err, f.Close())
}

// stillThere retains the segment of a wound, unless the log was cut since.
func (l *Log) stillThere(w *Wound) (*Segment, logfile.Epochs) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.cuts != w.cuts {
		return nil, nil
	}
	for _, s := range l.mu.segments {
		if s.base == w.segment {
			s.Retain()
			return s, l.mu.epochs
		}
	}
	return nil, nil
}

// fitting returns the batches that belong into the wound, their position, and the offset behind them.
func (w *Wound) fitting(b []byte, all logfile.Epochs) (fits []byte, position int64, next kafka.Offset, err error) {
	n := 0
	next = w.From
	for next < w.To {
		h, err := record.ParseHeader(b[n:min(len(b), n+record.HeaderSize)])
		if err != nil || h.Size() > len(b)-n {
			break // the rest comes later
		}
		if n == 0 && w.Deleted && h.BaseOffset < next && next < h.End() { // the log starts in it
			next = h.BaseOffset
		}
		epoch, known := all.At(h.End() - 1)
		switch {
		case h.BaseOffset != next, h.End() > w.To, int64(n+h.Size()) > w.Size, known && epoch != h.LeaderEpoch:
			return nil, 0, 0, logfile.Corrupt("", w.Position+int64(n), logfile.ErrContent,
				"another replica has the batch [%d, %d) of epoch %d in %d bytes where [%d, %d) of epoch %d lies in %d",
				h.BaseOffset, h.End(), h.LeaderEpoch, h.Size(), next, w.To, epoch, w.Size-int64(n))
		}
		if err := record.Verify(b[n : n+h.Size()]); err != nil {
			return nil, 0, 0, logfile.Corrupt("", w.Position+int64(n), err, "of another replica")
		}
		n, next = n+h.Size(), h.End()
	}
	switch {
	case w.Deleted && next == w.To:
		return b[:n], w.Position + w.Size - int64(n), next, nil
	case w.Deleted || n == 0 || next == w.To != (int64(n) == w.Size):
		return nil, 0, 0, logfile.Corrupt("", w.Position, logfile.ErrContent,
			"another replica has %d bytes up to %d where [%d, %d) lies in %d", n, next, w.From, w.To, w.Size)
	}
	return b[:n], w.Position, next, nil
}
