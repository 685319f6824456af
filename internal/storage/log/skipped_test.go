package log_test

import (
	"errors"
	"math"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// skippedCount returns, from the write history, how many offsets in [from, to) the reader r skips: markers, and for
// read_committed also aborted records below the LSO.
func (w *txnWorld) skippedCount(from, to kafka.Offset, r log.Reader) (n int64) {
	commits := map[kafka.ProducerID]bool{}
	for i := len(w.history) - 1; i >= 0; i-- {
		h := w.history[i]
		if h.Attributes.Control() {
			commits[h.ProducerID] = w.ends[h.BaseOffset].Commit
		}
		if h.Attributes.Control() || r.Committed && inTransaction(h) && h.BaseOffset < r.Stable && !commits[h.ProducerID] {
			n += int64(max(0, min(to, h.End())-max(from, h.BaseOffset)))
		}
	}
	return n
}

// mix writes random transactions of three producers between non-transactional batches, and finally aborts those
// still open.
func (w *txnWorld) mix(t *testing.T, steps int) {
	open := map[kafka.ProducerID]bool{}
	for range steps {
		id := kafka.ProducerID(w.dice.IntN(4))
		if open[id] = id != 0 && (!open[id] || w.dice.IntN(3) == 0); open[id] || id == 0 {
			must(t, w.write(id))
		} else {
			must(t, w.mark(id, w.dice.IntN(2) == 0))
		}
	}
	for id := range kafka.ProducerID(4) {
		if open[id] {
			must(t, w.mark(id, false))
		}
	}
	must(t, w.commit(w.l.End()))
}

func (w *txnWorld) reader(committed bool) log.Reader {
	return log.Reader{Committed: committed, Stable: w.l.Transactions().LastStable(w.l.End()), High: w.l.End()}
}

func TestHollows_AheadIsExactWithABudgetAndNeverTooHighWithout(t *testing.T) {
	w := newTxnWorld(1, 0)
	for round := range 3 {
		w.mix(t, 900)
		if round == 2 { // Add a marker after the start of an open transaction.
			must(t, errors.Join(w.write(1), w.write(2), w.mark(2, false)))
		}
		for range 40 {
			r, from := w.reader(w.dice.IntN(2) == 0), kafka.Offset(w.dice.IntN(int(w.l.End())))
			want, little, plenty := w.skippedCount(from, r.High, r), log.Budget{Headers: w.dice.IntN(200)}, log.Budget{Headers: math.MaxInt}
			if got, isExact := w.l.SkippedOffsets().CountFrom(from, r, &little); got > want || isExact && got != want {
				t.Fatalf("%+v from %d: %d with a small budget, of %d", r, from, got, want)
			}
			isUndecided := r.Committed && r.Stable < r.High
			if got, isExact := w.l.SkippedOffsets().CountFrom(from, r, &plenty); got != want || isExact == isUndecided {
				t.Fatalf("%+v from %d: %d, want %d", r, from, got, want)
			}
			first := w.l.SkippedOffsets().NextRecord(from, r, &plenty)
			if w.skippedCount(from, first, r) != int64(first-from) || first < r.Stable && w.skippedCount(first, first+1, r) > 0 {
				t.Fatalf("%+v from %d: the first record is said to be at %d", r, from, first)
			}
		}
	}
}

func TestHollows_ALongBacklogIsReadOnceAndAPlainOneNever(t *testing.T) {
	w := newTxnWorld(1, 0)
	for range 600 {
		must(t, w.write(0))
	}
	budget := log.Budget{Headers: 600}
	if n, _ := w.l.SkippedOffsets().CountFrom(0, w.reader(true), &budget); n != 0 || budget.Headers != 600 {
		t.Fatalf("without transactions: %d, and %d of the budget is left", n, budget.Headers)
	}
	w.mix(t, 2000)
	r, got := w.reader(true), int64(0)
	if n, _ := w.l.SkippedOffsets().CountFrom(0, r, &log.Budget{Headers: math.MaxInt, IsLate: func() bool { return true }}); n != 0 {
		t.Fatalf("%d were counted too late", n)
	}
	for range 15 {
		budget.Headers = 600
		got, _ = w.l.SkippedOffsets().CountFrom(0, r, &budget)
	}
	if want := w.skippedCount(0, r.High, r); got != want || budget.Headers != 600 {
		t.Errorf("%d, want %d; %d of the last budget is left", got, want, budget.Headers)
	}
}

func TestHollows_OfWhatIsGone(t *testing.T) {
	w := newTxnWorld(2, 0)
	w.mix(t, 3000)
	end := w.l.End()
	for _, start := range []kafka.Offset{7, 1500, end - 1} {
		w.l.SkippedOffsets().BeforeRemoval(start)
		w.l.SkippedOffsets().BeforeRemoval(start) // as if the removal had failed and were retried
		must(t, w.l.SetStart(start))
		for from := range start {
			r := w.reader(from%2 == 0)
			got, want := w.l.SkippedOffsets().CountDeleted(from, start, r.Committed), w.skippedCount(from, start, r)
			if mustBeExact := from < 2 && start < 10 || from == 0 || from > start-30; got > want || mustBeExact && got != want {
				t.Fatalf("%+v in [%d, %d): %d, want %d", r, from, start, got, want)
			}
		}
	}
}

func TestHollows_OfWhatIsGoneOutliveACutBehindThem(t *testing.T) {
	w := newTxnWorld(3, 0)
	w.mix(t, 1000)
	end := w.l.End()
	must(t, w.write(0))
	w.l.SkippedOffsets().BeforeRemoval(100)
	want := w.skippedCount(0, 100, w.reader(true))
	must(t, w.l.TruncateSuffix(end))
	if got := w.l.SkippedOffsets().CountDeleted(0, 100, true); got != want {
		t.Errorf("%d, want %d", got, want)
	}
}

func TestHollows_AreForgottenAtACut(t *testing.T) {
	w := newTxnWorld(3, 0)
	w.mix(t, 1000)
	budget := log.Budget{Headers: math.MaxInt}
	w.l.SkippedOffsets().BeforeRemoval(100)
	if n, _ := w.l.SkippedOffsets().CountFrom(0, w.reader(true), &budget); n == 0 || w.l.SkippedOffsets().CountDeleted(0, 100, true) == 0 {
		t.Fatal("nothing is counted")
	}
	must(t, w.l.TruncateSuffix(0))
	for range 1000 {
		must(t, w.write(1))
	}
	must(t, w.mark(1, true))
	ahead, _ := w.l.SkippedOffsets().CountFrom(0, w.reader(true), &budget)
	if gone := w.l.SkippedOffsets().CountDeleted(0, 100, true); ahead != 1 || gone != 0 {
		t.Errorf("%d ahead, %d gone", ahead, gone)
	}
}
