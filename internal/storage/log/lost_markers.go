package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
	"holdfast/internal/storage/producer"
)

// When lost records are replaced by a gap, their transaction markers must survive. Otherwise the producer's next
// marker would decide two transactions, and consumers and compaction could treat committed records as aborted, or
// the reverse. The lost markers are therefore written again after the gap, within the lost offsets. The transaction
// indexes say how each transaction ended. If the indexes are lost too, the operator decides.

// Outcome is an operator's choice between abort and commit for transactions whose result cannot be determined. The
// zero value means that no choice was made.
type Outcome uint8

// The outcomes that an operator can choose for a transaction.
const (
	Abort Outcome = iota + 1
	Commit
)

// UndecidedError reports that lost records may include transaction markers, that no index knows how those
// transactions ended, and that the operator has not chosen an Outcome.
type UndecidedError struct{ Transactions []string }

func (e *UndecidedError) Error() string {
	const shown = 10
	list := strings.Join(e.Transactions[:min(len(e.Transactions), shown)], "; ")
	if more := len(e.Transactions) - shown; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return "the lost records may include the markers of transactions, and the index that knew them is lost too (" + list +
		"): add --undecided abort to hide their records from read_committed consumers, or --undecided commit to show them"
}

// Unwrap returns the Kafka error code that clients receive.
func (*UndecidedError) Unwrap() error { return kafka.ErrInvalidTxnState }

// markerSize is the size in bytes of a batch that holds a transaction marker.
const markerSize = 78

// loss is a range of lost offsets, with the transaction markers that must be written again within the range.
type loss struct {
	Lost
	size    int64 // the exact number of bytes to fill, or 0 if any size will do
	markers []lostMarker
}

type lostMarker struct {
	openTxn
	commit bool
}

// openTxn is a transaction whose marker the search has not yet found.
type openTxn struct {
	producer kafka.ProducerID
	epoch    kafka.ProducerEpoch
	upTo     kafka.Offset // the transaction has no marker below this offset
}

// String describes the transaction for error messages.
func (u openTxn) String() string {
	return fmt.Sprintf("producer %d, open at offset %d", u.producer, u.upTo)
}

// mayHold reports whether one more marker fits into the lost range while leaving at least `least` bytes for the
// remaining offsets.
func (x *loss) mayHold(least int64) bool {
	n := int64(len(x.markers) + 1)
	offsets, bytes := int64(x.To-x.From)-n, x.size-n*markerSize
	return offsets >= 0 && (x.size == 0 || offsets == 0 && bytes == 0 || offsets > 0 && bytes >= least)
}

// encodeGap returns the batches that replace the lost range g: a correspondingly smaller gap batch, followed by the
// markers. These markers have no timestamp and no coordinator epoch.
func encodeGap(g record.Gap, markers []lostMarker) (b []byte, err error) {
	g.End, g.Size = g.End.Add(-int64(len(markers))), g.Size-len(markers)*markerSize
	if g.End == g.Base && g.Size != 0 && len(markers) > 0 {
		return nil, record.ErrGapSize
	}
	if g.End != g.Base || g.Size != 0 {
		if b, err = record.AppendGap(nil, g); err != nil {
			return nil, err
		}
	}
	for i, m := range markers {
		at := len(b)
		b = record.AppendEndTxn(b, m.producer, m.epoch, kafka.NoTimestamp, record.EndTxn{Commit: m.commit, CoordinatorEpoch: -1})
		record.SetBase(b[at:], g.End.Add(int64(i)), g.Epoch)
	}
	return b, nil
}

// isRewritten reports whether a batch is a transaction marker that encodeGap wrote to replace a lost marker.
func isRewritten(h *record.Header) bool {
	return h.Attributes.Control() && h.Attributes.Transactional() && h.MaxTimestamp == kafka.NoTimestamp
}

// segmentPart is a byte range of a segment that may contain transactional batches.
type segmentPart struct {
	from     io.ReaderAt
	name     string
	at, size int64
	base     kafka.Offset
	corrupt  []Wound // corrupt ranges, which are skipped because a batch there may have a valid checksum but a wrong offset
}

// txnIndexSource gives access to a transaction index that was built while the offsets [base, end) were still
// intact. The function `list` returns nil if the index is unreadable.
type txnIndexSource struct {
	base, end kafka.Offset
	list      func() *logfile.TransactionList
}

// markerSearch determines which transaction markers were among a log's lost records.
type markerSearch struct {
	losses  []loss           // in offset order
	indexes []txnIndexSource // in offset order
	chosen  Outcome
	// mayGrow is true if the segments are being rewritten, so that the replacement may take more bytes than the
	// lost range.
	mayGrow bool
	// mayStayOpen reports whether a producer's last transaction can be left open, for its coordinator or `holdfast
	// txn resolve` to end.
	mayStayOpen func(openTxn) bool

	open          map[kafka.ProducerID]openTxn
	next          kafka.Offset // all batches below this offset have been seen
	candidates    []markerCandidate
	newCorruption []*CorruptionError // corruption that the search found outside the known corrupt ranges
	batch         []byte
}

// begin initialises the search with the open transactions of a producer table that ends before the first loss.
// Transactions below the log start offset are ignored.
func (m *markerSearch) begin(table *producer.Table, start kafka.Offset) {
	m.open, m.next = map[kafka.ProducerID]openTxn{}, table.End()
	for _, p := range table.Producers() {
		if p.TxnFirst != kafka.NoOffset && p.LastOffset >= start {
			m.open[p.ID] = openTxn{p.ID, p.Epoch, table.End()}
		}
	}
}

// run reads the segment parts until no relevant transaction is open, and then assigns the lost markers to the lost
// ranges.
func (m *markerSearch) run(parts []segmentPart) error {
	for _, s := range parts {
		if err := m.read(s); err != nil {
			return err
		}
		if m.isPastLosses() { // past the last loss, no later batch can change an outcome that an index knows
			m.endAll(func(u openTxn) bool { return m.lookUpMarker(u.producer, u.upTo).outcome != 0 })
		}
		if m.isDone() {
			break
		}
	}
	m.endAll(func(openTxn) bool { return true })
	return m.place()
}

func (m *markerSearch) isPastLosses() bool { return m.next >= m.losses[len(m.losses)-1].To }

func (m *markerSearch) isDone() bool { return m.isPastLosses() && len(m.open) == 0 }

// endAll stops tracking the open transactions that `which` selects, and treats each as its producer's last
// transaction.
func (m *markerSearch) endAll(which func(openTxn) bool) {
	for _, id := range slices.Sorted(maps.Keys(m.open)) {
		if u := m.open[id]; which(u) {
			delete(m.open, id)
			m.addCandidate(u, nil, 0)
		}
	}
}

// read scans a segment part, and processes each batch that is intact and outside the lost ranges.
func (m *markerSearch) read(s segmentPart) error {
	w := logfile.NewWalk(s.from, s.name, s.at, s.size)
	defer w.Close()
	behind := int64(-1) // the position after the last processed batch; a batch at this position must have the next offset
	intact := border{s.at, s.base}
	for ranges := s.corrupt; !m.isDone(); {
		for ; len(ranges) > 0 && ranges[0].Position <= w.Position; ranges = ranges[1:] {
			w.Position = max(w.Position, min(ranges[0].end(), s.size))
			intact = border{w.Position, ranges[0].To}
		}
		at := w.Position
		h, err := w.Next()
		if err == nil {
			m.batch = slices.Grow(m.batch[:0], h.Size())[:h.Size()]
			if err = vfs.ReadFull(s.from, m.batch, at); vfs.BadSector(err) || err == nil && record.Verify(m.batch) != nil {
				err = w.Corrupt(h.BaseOffset, logfile.ErrChecksum)
			}
		}
		_, corrupt := errors.AsType[*CorruptionError](err)
		isMisplaced := err == nil && (h.BaseOffset > max(m.next, intact.next) || at == behind && h.BaseOffset != m.next)
		if (corrupt || isMisplaced) && len(m.newCorruption) < woundsMax {
			m.newCorruption = append(m.newCorruption, &CorruptionError{File: s.name, Position: at, Walked: at - max(intact.at, behind)})
		}
		if corrupt {
			w.Position = at
			if found, err := w.Resume(); err != nil || !found {
				return err
			}
			continue
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		lost := func(x loss) bool { return x.From < h.End() && h.BaseOffset < x.To }
		if (h.BaseOffset == m.next || h.BaseOffset > m.next && at != behind) && !slices.ContainsFunc(m.losses, lost) {
			m.note(&h)
			behind = w.Position
		}
	}
	return nil
}

// note updates the open transactions with the next batch, whose bytes are in m.batch.
func (m *markerSearch) note(h *record.Header) {
	m.next = h.End()
	marker, isMarker := logfile.MarkerOf(h, m.batch)
	if !isMarker && (!h.Attributes.Transactional() || h.Attributes.Control()) {
		return
	}
	if u, open := m.open[h.ProducerID]; open {
		delete(m.open, h.ProducerID)
		var outcome Outcome
		if isMarker {
			outcome = outcomeOf(marker.Commit)
		}
		m.addCandidate(u, h, outcome)
	}
	if !isMarker && h.BaseOffset < m.losses[len(m.losses)-1].From {
		m.open[h.ProducerID] = openTxn{h.ProducerID, h.ProducerEpoch, h.End()}
	}
}

func outcomeOf(commit bool) Outcome {
	if commit {
		return Commit
	}
	return Abort
}

// markerInfo is what the transaction indexes know about a transaction's marker. If the marker exists, its offset is
// in [from, to).
type markerInfo struct {
	outcome  Outcome // 0 if the indexes do not know the outcome
	from, to kafka.Offset
}

// lookUpMarker searches the transaction indexes for the marker of the transaction that a producer has open just
// below the offset `before`.
func (m *markerSearch) lookUpMarker(id kafka.ProducerID, before kafka.Offset) markerInfo {
	f := markerInfo{from: before, to: math.MaxInt64}
	spans := func(t logfile.Transaction) bool {
		return t.Producer == id && t.First != kafka.NoOffset && t.First < before && (t.Marker >= before || t.Marker == kafka.NoOffset)
	}
	for _, w := range m.indexes {
		if w.end <= f.from || w.base > f.from {
			continue
		}
		list := w.list()
		if list == nil {
			break
		}
		i := slices.IndexFunc(list.Ended, func(t logfile.Transaction) bool { return t.Producer == id })
		if i < 0 || slices.ContainsFunc(list.Open, spans) {
			f.from = w.end
			continue
		}
		if list.Ended[i].Marker < before { // the producer's first marker in this segment belongs to an earlier transaction
			i = slices.IndexFunc(list.Ended, spans)
		}
		if i < 0 { // an index omits only transactions that were committed within its segment
			return markerInfo{Commit, before, w.end}
		}
		return markerInfo{outcomeOf(list.Ended[i].Commit), list.Ended[i].Marker, list.Ended[i].Marker + 1}
	}
	return f
}

// addCandidate records the transaction u as a candidate if its marker may be among the lost records. The parameter
// `next` is the producer's next batch, or nil if there is none. If that batch is a marker, `outcome` is its
// outcome.
func (m *markerSearch) addCandidate(u openTxn, next *record.Header, outcome Outcome) {
	before := kafka.Offset(math.MaxInt64)
	if next != nil {
		before = next.BaseOffset
	}
	first, _ := slices.BinarySearchFunc(m.losses, u.upTo, func(x loss, at kafka.Offset) int { return cmp.Compare(x.From, at) })
	if first == len(m.losses) || m.losses[first].From >= before {
		return
	}
	f := m.lookUpMarker(u.producer, u.upTo)
	if next != nil && outcome == 0 {
		outcome = m.lookUpMarker(u.producer, next.End()).outcome
	}
	// the later commit marker may be this transaction's own, and has the same effect
	if f.outcome == Commit && outcome == Commit && f.to > before {
		return
	}
	f.to = min(f.to, before)
	m.candidates = append(m.candidates, markerCandidate{u, f, next == nil})
}

// markerCandidate is a transaction whose marker is lost if the marker's possible offsets overlap a lost range.
type markerCandidate struct {
	openTxn
	markerInfo
	isLast bool // true if no later batch of the producer was found
}

// room returns the first lost range that could have held the marker and has space for it, leaving `least` bytes for
// the other offsets. It returns nil if there is none.
func (m *markerSearch) room(w markerCandidate, least int64) *loss {
	i := slices.IndexFunc(m.losses, func(x loss) bool { return x.To > w.from && x.From < w.to && x.mayHold(least) })
	if i < 0 {
		return nil
	}
	return &m.losses[i]
}

// place assigns markers to the lost ranges. Markers with a known outcome are placed first, and markers with an
// unknown outcome get the remaining space.
func (m *markerSearch) place() error {
	// place markers with fewer possible ranges first
	slices.SortStableFunc(m.candidates, func(a, b markerCandidate) int { return cmp.Compare(a.to, b.to) })
	if err := m.placeAll(func(w markerCandidate) bool { return w.outcome != 0 }); err != nil {
		return err
	}
	var undecided []string
	unknown := func(w markerCandidate) bool { return w.outcome == 0 && !(w.isLast && m.mayStayOpen(w.openTxn)) }
	for _, w := range m.candidates {
		if m.room(w, record.HeaderSize) != nil && unknown(w) {
			undecided = append(undecided, w.String())
		}
	}
	if len(undecided) > 0 && m.chosen == 0 {
		return &UndecidedError{undecided}
	}
	return m.placeAll(unknown)
}

// mayBeLost reports whether a transaction's marker may be among the lost records. If an index gives the marker's
// exact offset, free space is not required, because without the marker the producer's next marker would decide the
// transaction.
func (m *markerSearch) mayBeLost(w markerCandidate) bool {
	return m.room(w, record.HeaderSize) != nil || m.lossAtMarker(w.markerInfo) != nil
}

// lossAtMarker returns the lost range that contains the marker's exact offset, or nil if that offset is unknown or
// not lost.
func (m *markerSearch) lossAtMarker(f markerInfo) *loss {
	i := slices.IndexFunc(m.losses, func(x loss) bool { return x.From <= f.from && f.to <= x.To })
	if i < 0 || f.outcome == 0 || f.to != f.from+1 {
		return nil
	}
	return &m.losses[i]
}

func (m *markerSearch) placeAll(which func(markerCandidate) bool) error {
	lost := slices.DeleteFunc(slices.Clone(m.candidates), func(w markerCandidate) bool { return !m.mayBeLost(w) || !which(w) })
	for _, w := range lost {
		x := m.room(w, record.GapMin)
		if m.mayGrow {
			x = cmp.Or(m.room(w, record.HeaderSize), m.lossAtMarker(w.markerInfo))
		}
		if x == nil {
			return fmt.Errorf("the lost records have no room for the marker of %s; delete the records up to the end of the damage: %w",
				w, record.ErrGapSize)
		}
		x.markers = append(x.markers, lostMarker{w.openTxn, cmp.Or(w.outcome, m.chosen) == Commit})
	}
	return nil
}
