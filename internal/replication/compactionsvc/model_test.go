package compactionsvc_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/storage/compaction"
	"holdfast/tests/harness/sizetest"
)

// played accumulates statistics of the compaction rounds in several calls of play.
type played struct {
	removed, reaped int64
	refused         int // rounds rejected by their receipt check
	// `passes` counts rounds with several passes. `ahead` counts rounds that relied on records beyond the range
	// they cleaned.
	passes, ahead int
}

// play writes and compacts a log at random, and returns the first violation that it finds.
func play(t *testing.T, seed uint64, faults compactionsvc.Faults, sum *played) error {
	dice, r := rand.New(rand.NewPCG(seed, 3)), newReplica(t, seed)
	r.job.Faults = faults
	for range 8 {
		before := r.log.End()
		r.writeRandom(dice, 25)
		r.uncommitted, r.lacking = kafka.Offset(dice.Int64N(int64(r.log.End()-before))), kafka.Offset(dice.IntN(2)*dice.IntN(100))
		// Usually only a few of the 12 keys fit in memory.
		r.job.Settings.KeyMemory = compaction.KeyBytes * int64(2+dice.IntN(1+dice.IntN(20)))
		r.now += kafka.Timestamp(dice.IntN(1500))
		round, err := r.clean()
		if _, refused := errors.AsType[*compaction.MismatchError](err); refused && faults.Collide {
			sum.refused++
		} else if err != nil && !errors.Is(err, compactionsvc.ErrOpenTransaction) {
			return err
		} else if round != nil {
			sum.add(round, r.log.Ledger())
		}
		if marks, _ := r.Cleanable(0); round != nil && round.Summary.Reaped > 0 && r.log.Ledger().Reaped > marks.Everywhere {
			return fmt.Errorf("tombstones up to %d are gone, and a replica ends at %d", r.log.Ledger().Reaped, marks.Everywhere)
		}
		if err := cmp.Or(r.verify(), r.ledgerIsTrue()); err != nil {
			return err
		}
		if dice.IntN(3) == 0 {
			r.reopen(r.disk.Crash(seed))
		}
	}
	return nil
}

func (p *played) add(round *compactionsvc.Round, after compaction.Ledger) {
	p.removed, p.reaped = p.removed+round.Summary.Removed, p.reaped+round.Summary.Reaped
	if round.Passes > 1 {
		p.passes++
	}
	if after.SupersedeEnd > after.Cleaned {
		p.ahead++
	}
}

// ledgerIsTrue checks the compaction ledger: no two records below Cleaned share a key, and truncating the log at
// SupersedeEnd would lose no key's value.
func (r *replica) ledgerIsTrue() error {
	_, records := r.read()
	ledger, seen := r.log.Ledger(), map[string]bool{}
	for _, x := range records {
		if x.Offset >= ledger.Cleaned || x.Key == nil || x.batch.Attributes.Control() {
			continue
		}
		if seen[string(x.Key)] {
			return fmt.Errorf("key %s is there twice below %d", x.Key, ledger.Cleaned)
		}
		seen[string(x.Key)] = true
	}
	all := slices.SortedFunc(maps.Values(r.written), func(x, y stored) int { return cmp.Compare(x.Offset, y.Offset) })
	above := func(x stored) bool { return x.Offset >= ledger.SupersedeEnd }
	if got, want := table(slices.DeleteFunc(records, above)), table(slices.DeleteFunc(all, above)); !maps.Equal(got, want) {
		return fmt.Errorf("after a cut at %d, readers end with %v, expected %v", ledger.SupersedeEnd, got, want)
	}
	return nil
}

// For random writes and any number of compactions, read_committed consumers must end with the same values, and
// retained records must be unchanged. Producer retries and lookups by epoch or timestamp must get the same answers.
func TestModel(t *testing.T) {
	sizetest.SkipSweep(t)
	var sum played
	for seed := range uint64(60) {
		if err := play(t, seed, compactionsvc.Faults{}, &sum); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	if sum.removed < 5000 || sum.reaped < 50 || sum.passes < 100 || sum.ahead < 50 {
		t.Errorf("the test shows too little: %+v", sum)
	}
}

// The model test must fail whenever one of the compaction rules is disabled.
func TestModel_Mutants(t *testing.T) {
	sizetest.Slow(t)
	for name, m := range map[string]struct {
		compactionsvc.Faults
		found string
	}{
		"aborted records supersede":       {compactionsvc.Faults{AbortedSupersede: true}, "readers end with"},
		"five batches are not kept":       {compactionsvc.Faults{ForgetBatches: true}, "again"},
		"no receipt":                      {compactionsvc.Faults{Collide: true, NoReceipt: true}, "readers end with"},
		"receipt from the map":            {compactionsvc.Faults{Collide: true, ReceiptFromMap: true}, "readers end with"},
		"own horizon only":                {compactionsvc.Faults{OwnHorizon: true}, "a replica ends at"},
		"open transactions supersede":     {compactionsvc.Faults{PassOpen: true}, "readers end with"},
		"markers go before their records": {compactionsvc.Faults{DropMarkers: true, NoReceipt: true}, "has no marker"},
		"the receipt misses a marker":     {compactionsvc.Faults{DropMarkers: true}, "does not match the log"},
		"a pass skips the clean part":     {compactionsvc.Faults{SkipClean: true}, "twice below"},
		"keys go before they are marked":  {compactionsvc.Faults{ForgetUnmarked: true}, "twice below"},
		"records ahead are not used":      {compactionsvc.Faults{UnusedAhead: true}, "a cut at"},
		"the receipt has its own marks":   {compactionsvc.Faults{MarkNeighbour: true}, "does not match the log"},
	} {
		var err error
		for seed := uint64(0); seed < 60 && err == nil; seed++ {
			err = play(t, seed, m.Faults, &played{})
		}
		if err == nil || !strings.Contains(err.Error(), m.found) {
			t.Errorf("%s: found %v, expected %q", name, err, m.found)
		}
	}
}

// When key hashes collide, the receipt check must reject the round, so that no record is lost.
func TestModel_ReceiptRefuses(t *testing.T) {
	var sum played
	for seed := range uint64(8) {
		if err := play(t, seed, compactionsvc.Faults{Collide: true}, &sum); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	if sum.refused == 0 {
		t.Error("no round was refused")
	}
}

// Injects a power loss or a process kill at each disk operation of two compaction rounds, of which the second
// removes tombstones. Afterwards the log must be intact, its ledger must cover the removed tombstones, and
// compaction must complete.
func TestCrashAtEveryWrite(t *testing.T) {
	for k, crashed := 0, true; crashed; k++ {
		for _, after := range []func(*vfs.Mem) *vfs.Mem{(*vfs.Mem).Kill, func(m *vfs.Mem) *vfs.Mem { return m.Crash(uint64(k)) }} {
			r := newReplica(t, 1)
			r.topic.SegmentBytes = 300                         // forces several output segments
			r.job.Settings.KeyMemory = 8 * compaction.KeyBytes // forces two passes
			r.put("a=1", "b=1", "c=1", "d=1", "e=1", "f=1", "g=1", "h=1", "a=2", "i=1", "j=1", "k=1", "l=1", "m=1", "n=1", "b", "c=2",
				"d", "o=1")
			must(t, errors.Join(r.log.Roll(), r.log.Sync()))
			r.disk.CrashAfter(k)
			_, _ = r.clean()
			r.now += 2000
			_, _ = r.clean()
			crashed = r.disk.Crashed()
			r.disk.CrashAfter(-1)
			r.reopen(after(r.disk))
			if err := r.verify(); err != nil {
				t.Fatalf("a crash at change %d: %v", k, err)
			}
			_, records := r.read()
			for _, at := range []kafka.Offset{15, 17} {
				if !holds(records, at) && r.log.Ledger().Reaped <= at {
					t.Fatalf("a crash at change %d: the tombstone at %d is gone, and the ledger says %+v", k, at, r.log.Ledger())
				}
			}
			r.settle()
			r.now += 2000
			r.settle()
			r.want("e=1", "f=1", "g=1", "h=1", "a=2", "i=1", "j=1", "k=1", "l=1", "m=1", "n=1", "c=2", "o=1")
			if !crashed && k < 100 {
				t.Errorf("two rounds changed the disk only %d times", k)
			}
		}
	}
}

// A producer whose epoch is bumped by every marker writes the same key in many transactions, as a stream processor
// does with its offsets. Only the last transaction may remain after compaction.
func TestTransactions_LeaveNothingBehind(t *testing.T) {
	r := newReplica(t, 1)
	for i := range 30 {
		p := &record.Producer{ID: epochBumpingProducer, Epoch: r.epochs[epochBumpingProducer]}
		r.append(record.Options{Transactional: true, Producer: p}, record.Record{Key: []byte("k"), Value: fmt.Append(nil, i)})
		r.end(epochBumpingProducer, i%2 == 1)
	}
	r.settle()
	r.now += 2000
	r.settle()
	must(t, r.verify())
	headers, _ := r.read()
	if left := slices.DeleteFunc(headers, record.Header.IsFiller); len(left) != 2 {
		t.Errorf("%d batches stay, expected the last one and its marker", len(left))
	}
}

func holds(records []stored, at kafka.Offset) bool {
	for _, x := range records {
		if x.Offset == at {
			return true
		}
	}
	return false
}
