package log

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// CheckLostMarkers checks, without changing the log, whether the known corrupt ranges can be replaced by gaps. It
// returns an *UndecidedError if a transaction needs the operator's decision, and record.ErrGapSize if a gap and its
// markers do not fit.
func (t *Transactions) CheckLostMarkers(chosen Outcome) error {
	_, err := t.searchCorrupt(t.l.Destroyed(), &markerSearch{chosen: chosen})
	return err
}

// markersIn returns the transaction markers that must be written again when the corrupt range w is replaced by a
// gap.
func (t *Transactions) markersIn(w *Wound, chosen Outcome) ([]lostMarker, error) {
	later := slices.DeleteFunc(t.l.Destroyed(), func(x Wound) bool { return x.From < w.To })
	losses, err := t.searchCorrupt(append([]Wound{*w}, later...), &markerSearch{chosen: chosen})
	if err != nil || losses == nil {
		return nil, err
	}
	return losses[0].markers, nil
}

// searchCorrupt runs the search for lost transaction markers over the given corrupt ranges of an open log.
func (t *Transactions) searchCorrupt(ranges []Wound, m *markerSearch) ([]loss, error) {
	l := t.l
	l.takeTurn()
	l.mu.Lock()
	segments, start := l.mu.segments, l.mu.start
	matters := slices.ContainsFunc(ranges, func(w Wound) bool { return floorSegment(segments, w.From).transactions != nil })
	l.mu.Unlock()
	if !matters || t.Plants(swallowMarkers) {
		l.endTurn()
		return nil, nil
	}
	table, _ := l.loadTable(ranges[0].From, segments[0].base)
	l.endTurn()
	m.mayStayOpen = t.isOpen
	m.begin(table, start)
	for _, w := range ranges {
		m.losses = append(m.losses, loss{Lost: Lost{From: w.From, To: w.To}, size: w.Size})
	}
	known := l.Destroyed()
	var parts []segmentPart
	var searched []lookup
	l.mu.Lock()
	for _, s := range segments {
		m.indexes = append(m.indexes,
			txnIndexSource{s.base, s.end, sync.OnceValue(func() *logfile.TransactionList { return t.intactIndex(s) })})
		if s.transactions != nil && s.end > table.End() {
			searched = append(searched, lookup{s: s, known: s.segmentState})
		}
	}
	l.mu.Unlock()
	for _, k := range searched {
		from, err := k.known.index.floorOffset(k.s, table.End())
		if err != nil {
			return nil, err
		}
		parts = append(parts, segmentPart{k.s, k.s.name, from, k.known.size, k.s.base, partsOf(k.s.known())})
	}
	err := m.run(parts)
	return m.losses, cmp.Or(l.checkNoneNew(known, m.newCorruption), err)
}

// ErrMoreCorruption means that the search for lost markers found new corruption, which may hide a transaction. The
// new corruption must first be repaired or recorded as lost.
var ErrMoreCorruption = errors.New("more damage was found just now: try again")

func (l *Log) checkNoneNew(known []Wound, odd []*CorruptionError) error {
	for _, corruption := range odd {
		_, err := l.Wound(corruption)
		if _, isDeleted := errors.AsType[*CorruptionError](err); err != nil && !isDeleted {
			return err
		}
	}
	if !slices.EqualFunc(known, l.Destroyed(), func(a, b Wound) bool { return a.isAt(b) }) {
		return ErrMoreCorruption
	}
	return nil
}

// isOpen reports whether the producer table shows the transaction as open, or will do so once the table is rebuilt.
func (t *Transactions) isOpen(u openTxn) bool {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	return t.hole != nil || slices.ContainsFunc(t.l.mu.table.OpenTxns(), func(o producer.Open) bool { return o.Producer == u.producer })
}

// intactIndex returns the transaction index of the segment s as it was before the segment was damaged, or nil if
// that index is unavailable.
func (t *Transactions) intactIndex(s *Segment) *logfile.TransactionList {
	index := t.read(s)
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	switch {
	case s.transactions == nil:
		return &logfile.TransactionList{}
	case index != nil:
		return new(index.List())
	}
	return s.transactions.former
}

// invalidateLocked discards the transaction index of a segment in which a gap was written. The old content is saved
// in `former`, because it still knows the markers of other corrupt ranges that may prevent a rebuild.
func (x *segmentTransactions) invalidateLocked() {
	if list := x.list(); list != nil {
		x.former, x.index = list, nil
	}
}

// searchMarkers searches the lost ranges of a log that cannot be opened for transaction markers. The result `stale`
// is the first offset from which stored producer tables may show a transaction as ended that now stays open, or
// NoOffset.
func (x *salvage) searchMarkers(chosen Outcome) (losses []loss, stale kafka.Offset, err error) {
	v := x.v
	if stale = kafka.NoOffset; len(x.losses) == 0 || len(v.pieces) == 0 || x.l.transactions.Plants(swallowMarkers) {
		return nil, stale, nil
	}
	m := &markerSearch{chosen: chosen, indexes: x.indexSources(), mayStayOpen: func(openTxn) bool {
		stale = x.losses[0].From
		return true
	}}
	x.l.disk.windows = v.inv.Windows
	table, _ := x.l.loadTable(x.losses[0].From, v.pieces[0].Base)
	m.begin(table, v.bounds.Start)
	for _, lost := range x.losses {
		m.losses = append(m.losses, loss{Lost: lost})
	}
	var parts []segmentPart
	for _, p := range v.pieces {
		switch {
		case p.side == nil:
			parts = append(parts, segmentPart{p.over, p.seg.name, 0, p.over.end(), p.Base, nil})
		case p.side.Transactional && p.side.End > table.End():
			parts = append(parts, segmentPart{p.seg, p.seg.name, 0, p.size, p.Base, nil})
		}
	}
	err = m.run(parts)
	return m.losses, stale, err
}

// indexSources returns the transaction indexes in the log directory, including those of missing segments. A sidecar
// file that says that its segment has no transactions counts as an empty index.
func (x *salvage) indexSources() (all []txnIndexSource) {
	for _, name := range x.v.inv.Others {
		_, suffix, _ := logfile.ParseName(name)
		switch name = path.Join(x.l.dir, name); suffix {
		case logfile.SuffixTransactions:
			if _, of, err := logfile.ReadTransactions(x.l.fsys, name); err == nil && of.Key == x.l.key {
				all = append(all,
					txnIndexSource{of.Base, of.End, sync.OnceValue(func() *logfile.TransactionList { return x.readTxnIndex(name) })})
			}
		case logfile.SuffixSidecar:
			if side, err := logfile.ReadSidecarHead(x.l.fsys, name); err == nil && side.Key == x.l.key && !side.Transactional {
				all = append(all,
					txnIndexSource{side.Base, side.End, func() *logfile.TransactionList { return &logfile.TransactionList{} }})
			}
		}
	}
	slices.SortFunc(all, func(a, b txnIndexSource) int { return cmp.Compare(a.base, b.base) })
	return all
}

func (x *salvage) readTxnIndex(name string) *logfile.TransactionList {
	list, _, err := logfile.ReadTransactions(x.l.fsys, name)
	if err != nil {
		return nil
	}
	return &list
}
