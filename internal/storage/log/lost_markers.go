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

// A gap must not swallow a marker: the producer's next marker would decide about two transactions, and readers and the cleaner
// would take committed records for aborted ones, or the reverse. So the markers among lost records are written again, behind the
// gap and within the lost offsets. The transaction indexes say what they were; where those are lost too, the operator does.

// Outcome is what an operator chooses for transactions that nothing else decides. The zero value chooses nothing.
type Outcome uint8

// The outcomes.
const (
	Abort Outcome = iota + 1
	Commit
)

// UndecidedError says that markers may be among lost records, that no index knows them, and that nobody has chosen.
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

// Unwrap is the code for clients.
func (*UndecidedError) Unwrap() error { return kafka.ErrInvalidTxnState }

// markerSize is the size of a batch with a marker, in bytes.
const markerSize = 78

// loss is a range of lost offsets, and the markers that it gets.
type loss struct {
	Lost
	size    int64 // the bytes that have to be filled; 0: any number
	markers []lostMarker
}

type lostMarker struct {
	unended
	commit bool
}

// unended is a transaction whose marker has not come yet.
type unended struct {
	producer kafka.ProducerID
	epoch    kafka.ProducerEpoch
	upTo     kafka.Offset // it has no marker below
}

// String names it for people.
func (u unended) String() string {
	return fmt.Sprintf("producer %d, open at offset %d", u.producer, u.upTo)
}

// mayHold reports whether one more marker fits, and leaves least bytes for the other offsets.
func (x *loss) mayHold(least int64) bool {
	n := int64(len(x.markers) + 1)
	offsets, bytes := int64(x.To-x.From)-n, x.size-n*markerSize
	return offsets >= 0 && (x.size == 0 || offsets == 0 && bytes == 0 || offsets > 0 && bytes >= least)
}

// fill returns the batches that take the place of g: a smaller gap, and then the markers. They have no time and no coordinator.
func fill(g record.Gap, markers []lostMarker) (b []byte, err error) {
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

// isRewritten reports whether a batch is a marker that fill has made.
func isRewritten(h *record.Header) bool {
	return h.Attributes.Control() && h.Attributes.Transactional() && h.MaxTimestamp == kafka.NoTimestamp
}

// segmentPart is a part of a segment that may have transactional batches.
type segmentPart struct {
	from     io.ReaderAt
	name     string
	at, size int64
	base     kafka.Offset
	wounds   []Wound // are passed by: a batch there may have a right checksum and a wrong offset
}

// witness is a transaction index that was made while [base, end) was whole. list returns nil where it cannot be read.
type witness struct {
	base, end kafka.Offset
	list      func() *logfile.TransactionList
}

// markerSearch finds out which markers are among lost records.
type markerSearch struct {
	losses    []loss    // ascending
	witnesses []witness // ascending
	chosen    Outcome
	// mayGrow: the segments are written anew, so a gap can be larger than its loss.
	mayGrow bool
	// mayStayOpen reports whether a producer's last transaction can be left to its coordinator, or to `holdfast txn resolve`.
	mayStayOpen func(unended) bool

	open   map[kafka.ProducerID]unended
	next   kafka.Offset // batches below it were seen
	wanted []wanted
	odd    []*CorruptionError // where something is wrong outside the wounds
	batch  []byte
}

// begin starts behind a producer table that ends before the first loss. Transactions below the log start do not matter.
func (m *markerSearch) begin(table *producer.Table, start kafka.Offset) {
	m.open, m.next = map[kafka.ProducerID]unended{}, table.End()
	for _, p := range table.Producers() {
		if p.TxnFirst != kafka.NoOffset && p.LastOffset >= start {
			m.open[p.ID] = unended{p.ID, p.Epoch, table.End()}
		}
	}
}

// run reads as far as it has to, and gives each loss its markers.
func (m *markerSearch) run(parts []segmentPart) error {
	for _, s := range parts {
		if err := m.read(s); err != nil {
			return err
		}
		if m.isBehindLosses() { // no later batch changes what an index says
			m.endAll(func(u unended) bool { return m.fateOf(u.producer, u.upTo).outcome != 0 })
		}
		if m.isDone() {
			break
		}
	}
	m.endAll(func(unended) bool { return true })
	return m.place()
}

func (m *markerSearch) isBehindLosses() bool { return m.next >= m.losses[len(m.losses)-1].To }

func (m *markerSearch) isDone() bool { return m.isBehindLosses() && len(m.open) == 0 }

// endAll judges open transactions as ones that no batch of their producer follows.
func (m *markerSearch) endAll(which func(unended) bool) {
	for _, id := range slices.Sorted(maps.Keys(m.open)) {
		if u := m.open[id]; which(u) {
			delete(m.open, id)
			m.judge(u, nil, 0)
		}
	}
}

// read goes over the batches of a part that are right and not lost.
func (m *markerSearch) read(s segmentPart) error {
	w := logfile.NewWalk(s.from, s.name, s.at, s.size)
	defer w.Close()
	behind := int64(-1) // the last batch that was noted: one that stands there must continue it
	sound := border{s.at, s.base}
	for wounds := s.wounds; !m.isDone(); {
		for ; len(wounds) > 0 && wounds[0].Position <= w.Position; wounds = wounds[1:] {
			w.Position = max(w.Position, min(wounds[0].end(), s.size))
			sound = border{w.Position, wounds[0].To}
		}
		at := w.Position
		h, err := w.Next()
		if err == nil {
			m.batch = slices.Grow(m.batch[:0], h.Size())[:h.Size()]
			if err = vfs.ReadFull(s.from, m.batch, at); vfs.BadSector(err) || err == nil && record.Verify(m.batch) != nil {
				err = w.Corrupt(h.BaseOffset, logfile.ErrChecksum)
			}
		}
		_, rot := errors.AsType[*CorruptionError](err)
		isMisplaced := err == nil && (h.BaseOffset > max(m.next, sound.next) || at == behind && h.BaseOffset != m.next)
		if (rot || isMisplaced) && len(m.odd) < woundsMax {
			m.odd = append(m.odd, &CorruptionError{File: s.name, Position: at, Walked: at - max(sound.at, behind)})
		}
		if rot {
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

// note tells of the next batch, whose bytes are in m.batch.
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
		m.judge(u, h, outcome)
	}
	if !isMarker && h.BaseOffset < m.losses[len(m.losses)-1].From {
		m.open[h.ProducerID] = unended{h.ProducerID, h.ProducerEpoch, h.End()}
	}
}

func outcomeOf(commit bool) Outcome {
	if commit {
		return Commit
	}
	return Abort
}

// fate is what the indexes say of a transaction: its marker is in [from, to), if it has one.
type fate struct {
	outcome  Outcome // 0: they do not know
	from, to kafka.Offset
}

// fateOf asks the indexes about the transaction that a producer has open before an offset.
func (m *markerSearch) fateOf(id kafka.ProducerID, before kafka.Offset) fate {
	f := fate{from: before, to: math.MaxInt64}
	spans := func(t logfile.Transaction) bool {
		return t.Producer == id && t.First != kafka.NoOffset && t.First < before && (t.Marker >= before || t.Marker == kafka.NoOffset)
	}
	for _, w := range m.witnesses {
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
		if list.Ended[i].Marker < before { // the producer's first marker here is that of an earlier transaction
			i = slices.IndexFunc(list.Ended, spans)
		}
		if i < 0 { // an index leaves out only what was committed in its segment
			return fate{Commit, before, w.end}
		}
		return fate{outcomeOf(list.Ended[i].Commit), list.Ended[i].Marker, list.Ended[i].Marker + 1}
	}
	return f
}

// judge decides whether a transaction needs a marker before the next batch of its producer, which is nil where there is none.
// outcome is that of this batch if it is a marker.
func (m *markerSearch) judge(u unended, next *record.Header, outcome Outcome) {
	before := kafka.Offset(math.MaxInt64)
	if next != nil {
		before = next.BaseOffset
	}
	first, _ := slices.BinarySearchFunc(m.losses, u.upTo, func(x loss, at kafka.Offset) int { return cmp.Compare(x.From, at) })
	if first == len(m.losses) || m.losses[first].From >= before {
		return
	}
	f := m.fateOf(u.producer, u.upTo)
	if next != nil && outcome == 0 {
		outcome = m.fateOf(u.producer, next.End()).outcome
	}
	if f.outcome == Commit && outcome == Commit && f.to > before { // its marker may well be the later one
		return
	}
	f.to = min(f.to, before)
	m.wanted = append(m.wanted, wanted{u, f, next == nil})
}

// wanted is a transaction whose marker is lost if it is among the losses that its fate names.
type wanted struct {
	unended
	fate
	isLast bool // of its producer
}

// room returns the first loss that can have held the marker, if least bytes are left for the other offsets.
func (m *markerSearch) room(w wanted, least int64) *loss {
	i := slices.IndexFunc(m.losses, func(x loss) bool { return x.To > w.from && x.From < w.to && x.mayHold(least) })
	if i < 0 {
		return nil
	}
	return &m.losses[i]
}

// place gives the losses their markers: first those that are known, then those that may have been in what is left.
func (m *markerSearch) place() error {
	slices.SortStableFunc(m.wanted, func(a, b wanted) int { return cmp.Compare(a.to, b.to) }) // who can go elsewhere comes later
	if err := m.placeAll(func(w wanted) bool { return w.outcome != 0 }); err != nil {
		return err
	}
	var undecided []string
	unknown := func(w wanted) bool { return w.outcome == 0 && !(w.isLast && m.mayStayOpen(w.unended)) }
	for _, w := range m.wanted {
		if m.room(w, record.HeaderSize) != nil && unknown(w) {
			undecided = append(undecided, w.String())
		}
	}
	if len(undecided) > 0 && m.chosen == 0 {
		return &UndecidedError{undecided}
	}
	return m.placeAll(unknown)
}

// mayBeLost does not ask for room where an index has the marker's offset: without the marker, the next one would decide.
func (m *markerSearch) mayBeLost(w wanted) bool {
	return m.room(w, record.HeaderSize) != nil || m.namedBy(w.fate) != nil
}

// namedBy is the loss with the very offset of a marker, or nil.
func (m *markerSearch) namedBy(f fate) *loss {
	i := slices.IndexFunc(m.losses, func(x loss) bool { return x.From <= f.from && f.to <= x.To })
	if i < 0 || f.outcome == 0 || f.to != f.from+1 {
		return nil
	}
	return &m.losses[i]
}

func (m *markerSearch) placeAll(which func(wanted) bool) error {
	lost := slices.DeleteFunc(slices.Clone(m.wanted), func(w wanted) bool { return !m.mayBeLost(w) || !which(w) })
	for _, w := range lost {
		x := m.room(w, record.GapMin)
		if m.mayGrow {
			x = cmp.Or(m.room(w, record.HeaderSize), m.namedBy(w.fate))
		}
		if x == nil {
			return fmt.Errorf("the lost records have no room for the marker of %s; delete the records up to the end of the damage: %w",
				w, record.ErrGapSize)
		}
		x.markers = append(x.markers, lostMarker{w.unended, cmp.Or(w.outcome, m.chosen) == Commit})
	}
	return nil
}
