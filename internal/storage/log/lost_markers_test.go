package log_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/tests/harness/sizetest"
)

// decided returns a log with random transactions, all of them ended and in sealed segments.
func decided(t *testing.T, seed uint64, mutant uint8) *txnWorld {
	w := newTxnWorld(seed, mutant)
	w.damaged = true
	for range 40 {
		if id := kafka.ProducerID(w.dice.IntN(4)); id == 0 || w.dice.IntN(2) == 0 {
			must(t, w.write(id))
		} else {
			must(t, w.mark(id, w.dice.IntN(2) == 0))
		}
	}
	must(t, errors.Join(w.mark(1, false), w.mark(2, true), w.mark(3, false), w.seal()))
	return w
}

// damage flips a bit in a random batch, and returns the segment's file name.
func (w *txnWorld) damage() string {
	h := w.history[w.dice.IntN(len(w.history))]
	rng, err := w.l.Read(h.BaseOffset, h.End(), 0, true)
	check(err)
	defer rng.Source.Release()
	check(w.disk.FlipBit(rng.Source.Name(), rng.Position+62+w.dice.Int64N(10)))
	return rng.Source.Name()
}

// dropCorrupt replaces every corrupt range with a gap.
func (w *txnWorld) dropCorrupt(t *testing.T, chosen log.Outcome) error {
	for _, corruption := range scrubAll(t, w.l) {
		_, err := w.l.Wound(corruption)
		must(t, err)
	}
	if err := w.l.Transactions().CheckLostMarkers(chosen); err != nil {
		return err
	}
	for list := w.l.Wounds(); len(list) > 0; list = w.l.Wounds() {
		gap, err := w.l.Gap(&list[0], "burnt", chosen)
		must(t, err)
		must(t, w.l.Heal(&list[0], gap))
	}
	_, err := w.l.Transactions().Resume(&sync.Mutex{})
	return err
}

// verifyRebuilt runs verify, and runs it again after a restart without producer snapshots and transaction indexes.
func (w *txnWorld) verifyRebuilt() error {
	if err := w.verify(); err != nil {
		return err
	}
	if err := errors.Join(w.l.Close(), w.reopen(w.disk, ".window", ".transactions")); err != nil {
		return err
	}
	return w.verify()
}

// Whichever batches are dropped, from an open log or from one that fails to open, the remaining records must keep
// their commit or abort outcome.
func TestGap_KeepsMarkers(t *testing.T) {
	for name, lose := range map[string]func(w *txnWorld){
		"damaged batches": func(w *txnWorld) {
			w.damage()
			w.damage()
			must(t, errors.Join(w.l.Close(), w.reopen(w.disk), w.dropCorrupt(t, 0)))
		},
		"damaged batches without a sidecar": func(w *txnWorld) {
			name := w.damage()
			must(t, errors.Join(w.l.Close(), w.disk.Remove(strings.TrimSuffix(name, ".log")+".sidecar")))
			_, err := log.Salvage(w.o, log.Replay{}, "burnt", true)
			must(t, errors.Join(err, w.reopen(w.disk)))
		},
		"a deleted segment": func(w *txnWorld) {
			closed := w.l.Closed()
			must(t, errors.Join(w.l.Close(), w.disk.Remove(segmentFile(closed[1+w.dice.IntN(len(closed)-1)].Base, ".log"))))
			_, err := log.Salvage(w.o, log.Replay{}, "rm", true)
			must(t, errors.Join(err, w.reopen(w.disk)))
		},
	} {
		var planted []string
		for seed := range sizetest.Pick[uint64](30, 2000) {
			w := decided(t, seed, 0)
			lose(w)
			if err := w.verifyRebuilt(); err != nil {
				t.Fatalf("%s, seed %d: %v", name, seed, err)
			}
			if seed < 30 {
				w = decided(t, seed, log.SwallowMarkers)
				lose(w)
				planted = append(planted, fmt.Sprint(w.verifyRebuilt()))
			}
		}
		if !slices.ContainsFunc(planted, func(s string) bool { return strings.Contains(s, "a reader") }) {
			t.Errorf("%s: a gap that swallows markers misleads no reader: the test shows nothing", name)
		}
	}
}

// The markers at offsets 5 and 8 are lost. The index says only that the first transaction was committed, so its
// marker fits either gap. The abort marker fits only one, and both must be placed.
func TestGap_MarkersShareTheRoom(t *testing.T) {
	w := newTxnWorld(1, 0)
	w.damaged = true
	must(t, errors.Join(w.mark(1, true), w.write(1), w.write(2), w.mark(2, false), w.write(0), w.mark(1, true), w.write(0), w.seal()))
	must(t, w.l.Close())
	at := int64(0)
	for i, h := range w.history {
		if i > 0 && h.Attributes.Control() {
			must(t, w.disk.FlipBit(segmentFile(0, ".log"), at+70))
		}
		at += int64(h.Size())
	}
	must(t, errors.Join(w.reopen(w.disk), w.dropCorrupt(t, 0), w.verifyRebuilt()))
}

// A transaction loses its last batch in one segment, and then its marker in the next.
func TestGap_AfterAnotherGap(t *testing.T) {
	w := newTxnWorld(1, 0)
	w.damaged = true
	must(t, errors.Join(w.write(1), w.seal(), w.write(1), w.seal(), w.mark(1, false), w.write(1), w.mark(1, true), w.seal(), w.l.Close()))
	must(t, errors.Join(w.disk.FlipBit(segmentFile(2, ".log"), 70), w.disk.FlipBit(segmentFile(4, ".log"), 70)))
	must(t, errors.Join(w.reopen(w.disk), w.dropCorrupt(t, 0), w.verifyRebuilt()))
}

// The marker at offset 2 is lost together with the transaction index. Nothing may change until an operator chooses
// commit or abort.
func TestGap_OperatorDecides(t *testing.T) {
	for _, commit := range []bool{false, true} {
		for _, opens := range []bool{false, true} {
			w := newTxnWorld(1, 0)
			must(t, errors.Join(w.write(1), w.mark(1, commit), w.write(1), w.mark(1, !commit), w.seal(), w.l.Close()))
			must(t, w.disk.FlipBit(segmentFile(0, ".log"), int64(w.history[0].Size()+70)))
			must(t, w.disk.Remove(segmentFile(0, ".transactions")))
			goOn := func(chosen log.Outcome) error {
				if opens {
					return errors.Join(w.reopen(w.disk), w.dropCorrupt(t, chosen))
				}
				w.o.Undecided = chosen
				if _, err := log.Salvage(w.o, log.Replay{}, "burnt", true); err != nil {
					return err
				}
				return w.reopen(w.disk)
			}
			if !opens {
				must(t, w.disk.Remove(segmentFile(0, ".sidecar")))
			}
			before := w.disk.Ops()
			if _, asks := errors.AsType[*log.UndecidedError](goOn(0)); !asks || !opens && w.disk.Ops() != before {
				t.Fatalf("commit %t, opens %t: it asks: %t; %d changes of the disk", commit, opens, asks, w.disk.Ops()-before)
			}
			must(t, goOn(map[bool]log.Outcome{false: log.Abort, true: log.Commit}[commit]))
			must(t, w.verifyRebuilt())
		}
	}
}

// The newest segment is lost, with its index and a marker. The transaction must stay open for its coordinator to
// end, even though a producer snapshot shows it as ended.
func TestSalvage_LastTransactionStaysOpen(t *testing.T) {
	w := newTxnWorld(1, 0)
	must(t, errors.Join(w.write(0), w.write(1), w.seal(), w.mark(1, false), w.seal(), w.l.Close()))
	for _, suffix := range []string{".log", ".sidecar", ".transactions"} {
		must(t, w.disk.Remove(segmentFile(4, suffix)))
	}
	_, err := log.Salvage(w.o, log.Replay{}, "rm", true)
	must(t, errors.Join(err, w.reopen(w.disk)))
	if stable := w.l.Transactions().LastStable(w.high); stable != 2 {
		t.Errorf("the last stable offset is %d; the transaction at 2 has no marker", stable)
	}
}
