package log_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logcheck"
	"holdfast/internal/storage/logfile"
)

// txnWorld is a log with transactions, together with the history of everything written to it.
type txnWorld struct {
	dice *rand.Rand
	disk *vfs.Mem
	o    log.Options
	l    *log.Log

	history []record.Header
	ends    map[kafka.Offset]record.EndTxn // the markers in `history`, by offset
	// `high` is the replica's high watermark, which a restart may move back. `committed` is the highest value that
	// it has ever had.
	high, committed kafka.Offset
	coordinator     int32
	damaged         bool // markers and their coordinator epochs may be lost
	mutant          uint8
}

// Planted faults that the test itself implements.
const (
	keepIndexes    uint8 = 100 + iota // a compacted segment keeps the old transaction index
	suspectMarkers                    // corruption holds back the LSO even without transactions
)

func newTxnWorld(seed uint64, mutant uint8) *txnWorld {
	w := &txnWorld{dice: rand.New(rand.NewPCG(seed, 7)), disk: newMem(seed), ends: map[kafka.Offset]record.EndTxn{}, mutant: mutant}
	w.o = testOptions(w.disk).Mutant(mutant)
	w.o.Config.SegmentBytes, w.o.Config.IndexIntervalBytes, w.o.Config.RetentionMs = 700, 150, -1
	var err error
	w.l, err = log.Create(w.o)
	check(err)
	return w
}

func (w *txnWorld) append(b []byte) error {
	record.SetBase(b, w.l.End(), 0)
	w.history = append(w.history, headerOf(b))
	_, err := w.l.Append(b, headersOf(b), 1000)
	return err
}

// write appends a batch of two records, which is transactional unless the producer id is 0.
func (w *txnWorld) write(id kafka.ProducerID) error {
	o := record.Options{}
	if id != 0 {
		o.Transactional, o.Producer = true, &record.Producer{ID: id}
	}
	b := record.NewBuilder(o)
	b.Append(1000, nil, []byte("a"))
	b.Append(1000, nil, []byte("b"))
	data, err := b.Build(nil)
	check(err)
	return w.append(data)
}

func (w *txnWorld) mark(id kafka.ProducerID, commit bool) error {
	w.coordinator++
	marker := record.EndTxn{Commit: commit, CoordinatorEpoch: w.coordinator}
	w.ends[w.l.End()] = marker
	return w.append(record.AppendEndTxn(nil, id, 0, 1000, marker))
}

// markerOf returns the offset of the marker that ends a batch's transaction, or NoOffset if the transaction is
// open.
func (w *txnWorld) markerOf(h record.Header) kafka.Offset {
	for _, m := range w.history {
		if m.BaseOffset > h.BaseOffset && m.ProducerID == h.ProducerID && m.Attributes.Control() {
			return m.BaseOffset
		}
	}
	return kafka.NoOffset
}

func inTransaction(h record.Header) bool {
	return h.Attributes.Transactional() && !h.Attributes.Control()
}

func (w *txnWorld) isVisible(h record.Header) bool {
	return !h.Attributes.Control() && (!inTransaction(h) || w.ends[w.markerOf(h)].Commit)
}

// stable returns the expected LSO for the high watermark `high`.
func (w *txnWorld) stable(high kafka.Offset) kafka.Offset {
	for _, h := range w.history {
		if m := w.markerOf(h); h.BaseOffset < high && inTransaction(h) && (m == kafka.NoOffset || m >= high) {
			return h.BaseOffset
		}
	}
	return high
}

// boundary returns a random batch boundary: the base offset of a batch in [from, to), or `to`.
func (w *txnWorld) boundary(from, to kafka.Offset) kafka.Offset {
	list := []kafka.Offset{to}
	for _, h := range w.history {
		if h.BaseOffset >= from && h.BaseOffset < to {
			list = append(list, h.BaseOffset)
		}
	}
	return list[w.dice.IntN(len(list))]
}

func (w *txnWorld) commit(high kafka.Offset) error {
	if err := w.l.Sync(); err != nil {
		return err
	}
	w.high, w.committed = high, max(w.committed, high)
	return nil
}

func (w *txnWorld) forgetTruncated() {
	w.history = slices.DeleteFunc(w.history, func(h record.Header) bool { return h.BaseOffset >= w.l.End() })
}

// reopen opens the log on `disk`, after deleting the files whose suffix is in `without`.
func (w *txnWorld) reopen(disk *vfs.Mem, without ...string) (err error) {
	w.disk, w.o.FS = disk, disk
	entries, err := disk.ReadDir(testDir)
	check(err)
	for _, e := range entries {
		if slices.Contains(without, path.Ext(e.Name)) {
			check(disk.Remove(path.Join(testDir, e.Name)))
		}
	}
	l, _, err := log.Open(w.o, log.Replay{})
	if err != nil {
		return err
	}
	w.l = l
	w.forgetTruncated()
	return nil
}

func (w *txnWorld) restart() error {
	disk := w.disk.Kill
	if w.dice.IntN(2) == 0 {
		disk = func() *vfs.Mem { return w.disk.Crash(w.dice.Uint64()) }
	}
	lost := [][]string{nil, nil, {".transactions"}, {".window"}, {".transactions", ".window", ".sidecar"}}
	without := lost[w.dice.IntN(len(lost))]
	if w.disk.Crashed() { // An interrupted truncation relies on the sidecars, so delete nothing.
		without = nil
	}
	err := w.reopen(disk(), without...)
	w.high = w.boundary(w.l.Start(), max(w.high, w.l.Start()))
	return err
}

func (w *txnWorld) step() error {
	switch n, id := w.dice.IntN(40), kafka.ProducerID(w.dice.IntN(4)); {
	case n < 16:
		return w.write(id)
	case n < 26:
		return w.mark(max(id, 1), w.dice.IntN(2) == 0)
	case n < 31:
		return w.commit(w.boundary(w.committed, w.l.End()))
	case n < 33:
		_, err := w.l.Checkpoint()
		return err
	case n < 35:
		if _, err := w.l.Checkpoint(); err != nil {
			return err
		}
		err := w.l.TruncateSuffix(w.boundary(w.committed, w.l.End()))
		if err == nil { // After a crash, the restart shows whether the truncation happened.
			w.forgetTruncated()
		}
		return err
	case n < 36:
		c := w.o.Config
		c.RetentionBytes = 1500
		w.l.SetConfig(c)
		_, err := w.l.Retain(1000, w.high)
		return err
	case n < 38:
		return w.clean()
	}
	return w.restart()
}

// clean compacts segment by segment, removing aborted records and markers whose records are gone. Meanwhile a
// reader holds a range that it read earlier.
func (w *txnWorld) clean() error {
	stable := w.l.Transactions().LastStable(w.high)
	rng, err := w.l.Read(w.boundary(w.l.Start(), stable), stable, 1000, true)
	if err != nil {
		return err
	}
	if rng.Source != nil {
		defer rng.Source.Release()
	}
	round, err := w.l.BeginCleaning()
	if err != nil {
		return err
	}
	left := map[kafka.ProducerID]bool{}
	for _, s := range w.l.Closed() {
		if s.End > stable {
			break
		}
		if err := w.cleanSegment(round, s, left); err != nil {
			return err
		}
	}
	if err := w.deliver(rng); !errors.Is(err, log.ErrChanged) {
		return err
	}
	return nil
}

func (w *txnWorld) cleanSegment(round log.Cleaning, s log.Extent, left map[kafka.ProducerID]bool) error {
	r, err := w.l.Rewrite(s.Base, s.End)
	if err != nil {
		return err
	}
	defer r.Abandon()
	rng, err := w.l.Read(s.Base, s.End, 1<<20, true)
	if err != nil {
		return err
	}
	defer rng.Source.Release()
	batches, err := batchesOf(rng)
	if err != nil {
		return err
	}
	reaped := kafka.Offset(0)
	for _, b := range batches {
		switch h := headerOf(b); {
		case h.IsFiller(), inTransaction(h) && !w.isVisible(h) && w.dice.IntN(5) > 0:
			continue
		case h.Attributes.Control() && !left[h.ProducerID]:
			reaped = h.End()
			continue
		default:
			left[h.ProducerID] = inTransaction(h)
		}
		if err := r.Add(b); err != nil {
			return err
		}
	}
	if w.mutant == keepIndexes {
		defer w.l.KeepIndexes()()
	}
	return round.Replace(r, s.End, reaped)
}

func batchesOf(rng log.Range) (batches [][]byte, err error) {
	if rng.Source == nil {
		return nil, nil
	}
	b := make([]byte, rng.Length)
	if err := vfs.ReadFull(rng.Source, b, rng.Position); err != nil {
		return nil, err
	}
	for ; len(b) > 0; b = b[headerOf(b).Size():] {
		batches = append(batches, b[:headerOf(b).Size()])
	}
	return batches, nil
}

// deliver filters a range as a read_committed consumer filters a fetch response, and compares the result with the
// history.
func (w *txnWorld) deliver(rng log.Range) error {
	list, err := w.l.Transactions().Aborted(rng)
	if err != nil {
		return err
	}
	batches, err := batchesOf(rng)
	hidden := map[kafka.ProducerID]bool{}
	for _, b := range batches {
		h := headerOf(b)
		list = slices.DeleteFunc(list, func(a log.Aborted) bool {
			hidden[a.Producer] = hidden[a.Producer] || a.First < h.End()
			return a.First < h.End()
		})
		marker, _ := logfile.MarkerOf(&h, b)
		switch shown := !inTransaction(h) || !hidden[h.ProducerID]; {
		case h.Attributes.Control():
			hidden[h.ProducerID] = hidden[h.ProducerID] && marker.Commit
		case shown && !w.isVisible(h):
			return fmt.Errorf("a reader gets the aborted records at %d", h.BaseOffset)
		case !shown && w.isVisible(h):
			return fmt.Errorf("a reader drops the committed records at %d", h.BaseOffset)
		}
	}
	return err
}

// verify checks the LSO, and reads everything below it in responses of random size.
func (w *txnWorld) verify() error {
	start, stable := w.l.Start(), w.l.Transactions().LastStable(w.high)
	switch most := w.stable(w.committed); {
	case start > most:
		return fmt.Errorf("the log starts at %d, behind the open transaction at %d", start, most)
	case stable > min(most, w.high):
		return fmt.Errorf("the last stable offset is %d, behind the open transaction at %d", stable, most)
	case stable < max(w.stable(w.high), start):
		return fmt.Errorf("the last stable offset is stuck at %d, before %d", stable, w.stable(w.high))
	}
	for from := start; from < stable; {
		rng, err := w.l.Read(from, stable, w.dice.IntN(900), true)
		if err != nil || rng.Source == nil {
			return err
		}
		err = w.deliver(rng)
		if rng.Source.Release(); err != nil {
			return err
		}
		from = rng.End
	}
	for _, p := range w.l.Producers().Producers() {
		for _, h := range w.history {
			if h.ProducerID == p.ID && h.Attributes.Control() && h.BaseOffset >= max(start, w.l.Ledger().Reaped) && !w.damaged &&
				w.ends[h.BaseOffset].CoordinatorEpoch > p.CoordinatorEpoch {
				return fmt.Errorf("the table does not know the coordinator of the marker at %d", h.BaseOffset)
			}
		}
	}
	return nil
}

// findings returns all faults and all transaction index findings of `holdfast log check`.
func (w *txnWorld) findings() string {
	var lines []string
	check(logcheck.Check(w.disk, testDir, func(f logcheck.Finding) {
		if f.Severity >= logcheck.Fault || f.Kind == logcheck.KindTransactions {
			lines = append(lines, f.String())
		}
	}))
	return strings.Join(lines, "\n")
}

// play runs random steps, verifies the log after each, and restarts it after a crash.
func (w *txnWorld) play(steps int) error {
	for i := range steps {
		err := w.step()
		if err == nil && !w.disk.Crashed() {
			err = w.verify()
		}
		if w.disk.Crashed() {
			if err = w.restart(); err == nil {
				err = w.verify()
			}
		}
		if err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}
