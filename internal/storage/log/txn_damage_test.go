package log_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/tests/harness/sizetest"
)

// flipped is a log whose producer state was rebuilt after one random bit was flipped in a closed segment.
type flipped struct {
	*txnWorld
	plain  bool
	intact map[kafka.Offset][]byte // the original bytes of every batch
}

// newFlipped writes random transactions, some of which stay open, and flips a bit. Every third seed writes no
// transactions.
func newFlipped(t *testing.T, seed uint64, mutant uint8) *flipped {
	w := &flipped{txnWorld: newTxnWorld(seed, mutant), plain: seed%3 == 2, intact: map[kafka.Offset][]byte{}}
	for range 20 {
		switch id := kafka.ProducerID(w.dice.IntN(6)); {
		case w.plain || id == 0:
			must(t, w.write(0))
		case w.stable(w.l.End()) < w.l.End() && w.dice.IntN(4) > 0:
			must(t, w.mark(w.oldestOpen(), w.dice.IntN(2) == 0))
		default:
			must(t, w.write(id))
		}
	}
	must(t, w.seal())
	victim, file, at := w.dice.IntN(len(w.history)), "", int64(0)
	for i, h := range w.history {
		rng, err := w.l.Read(h.BaseOffset, h.End(), 0, true)
		must(t, err)
		batches, err := batchesOf(rng)
		must(t, err)
		if w.intact[h.BaseOffset] = batches[0]; i == victim {
			file, at = rng.Source.Name(), rng.Position+w.dice.Int64N(rng.Length)
		}
		rng.Source.Release()
	}
	lost := [][]string{{".window"}, {".window", ".transactions"}}[w.dice.IntN(2)]
	must(t, errors.Join(w.l.Close(), w.disk.FlipBit(file, at), w.reopen(w.disk, lost...)))
	if mutant == suspectMarkers {
		must(t, w.l.SuspectMarkers())
	}
	return w
}

func (w *flipped) oldestOpen() kafka.ProducerID {
	first := w.stable(w.l.End())
	for _, h := range w.history {
		if h.BaseOffset == first {
			return h.ProducerID
		}
	}
	return 0
}

// checkReaders checks that the LSO never passes an open transaction, and that corruption holds it back only in a
// log with transactions.
func (w *flipped) checkReaders() error {
	switch stable, most := w.l.Transactions().LastStable(w.high), w.stable(w.high); {
	case stable > most:
		return fmt.Errorf("the last stable offset is %d, behind the open transaction at %d", stable, most)
	case stable < most && w.plain:
		return fmt.Errorf("a log without transactions holds its readers back at %d", stable)
	}
	return nil
}

// repair restores the corrupt batches as another replica would, and verifies that the log has fully recovered.
func (w *flipped) repair(t *testing.T) error {
	for _, corruption := range scrubAll(t, w.l) {
		_, err := w.l.Wound(corruption)
		must(t, err)
	}
	for _, corruptRange := range w.l.Wounds() {
		var batches []byte
		for at := corruptRange.From; at < corruptRange.To; at++ {
			batches = append(batches, w.intact[at]...)
		}
		must(t, w.l.Heal(&corruptRange, batches))
	}
	if _, err := w.l.Transactions().Resume(&sync.Mutex{}); err != nil {
		return err
	}
	return w.verify()
}

// expire runs retention without a repair. Retention must advance up to the oldest transaction that is really open.
func (w *flipped) expire() error {
	w.o.Config.RetentionBytes = 0
	w.l.SetConfig(w.o.Config)
	for range 2 {
		if _, err := w.l.Retain(1000, w.high); err != nil {
			return err
		}
		if _, err := w.l.Transactions().Resume(&sync.Mutex{}); err != nil {
			return err
		}
	}
	most := w.stable(w.high)
	if left := w.l.Closed(); len(left) > 0 && left[0].End <= most {
		return fmt.Errorf("retention stops at %d, and nothing is open below %d", w.l.Start(), most)
	}
	return nil
}

// exploreCorruption runs a range of seeds and returns the first violation.
func exploreCorruption(t *testing.T, first, seeds uint64, mutant uint8) error {
	for seed := first; seed < first+seeds; seed++ {
		w := newFlipped(t, seed, mutant)
		err := w.checkReaders()
		switch {
		case err != nil:
		case seed%2 == 0:
			err = w.repair(t)
		default:
			err = w.expire()
		}
		if err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

// A flipped bit must not hide an open transaction, hold back readers of a log without transactions, or stop
// retention.
func TestTransactions_DamageModel(t *testing.T) {
	if err := exploreCorruption(t, 0, sizetest.Pick[uint64](48, 5000), 0); err != nil {
		t.Fatal(err)
	}
	for _, m := range []struct {
		mutant uint8
		first  uint64 // first seed to try
		shows  string
	}{
		{log.PassHole, 85, "behind the open transaction"},
		{log.KeepHole, 21, "retention stops"},
		{suspectMarkers, 0, "holds its readers back"},
	} {
		err := exploreCorruption(t, m.first, 1000, m.mutant)
		if !strings.Contains(fmt.Sprint(err), m.shows) {
			t.Errorf("mutant %d must show as %q: %v", m.mutant, m.shows, err)
		}
		t.Log(err)
	}
}
