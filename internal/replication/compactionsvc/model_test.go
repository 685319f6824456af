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

// played is what the rounds of some plays have done.
type played struct {
	removed, reaped int64
	refused         int // by their receipt
	passes, ahead   int // rounds with several passes; those that have relied on records beyond their end
}

// play writes and cleans a log at random, and returns the first thing that is wrong with it.
func play(t *testing.T, seed uint64, faults compactionsvc.Faults, sum *played) error {
	dice, r := rand.New(rand.NewPCG(seed, 3)), newReplica(t, seed)
	r.job.Faults = faults
	for range 8 {
		before := r.log.End()
		r.scribble(dice, 25)
		r.uncommitted, r.lacking = kafka.Offset(dice.Int64N(int64(r.log.End()-before))), kafka.Offset(dice.IntN(2)*dice.IntN(100))
		r.job.Settings.KeyMemory = compaction.KeyBytes * int64(2+dice.IntN(1+dice.IntN(20))) // of 12 keys, mostly few fit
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

// ledgerIsTrue: below Cleaned no two records share a key, and a log that is cut at Used has lost no value.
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

// TestModel: whatever is written and however often it is cleaned, readers of committed records end with
// the same values, what stays is unchanged, and retries, epochs and times get the same answers.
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

// TestModel_Mutants: without one of the rules it is not so.
func TestModel_Mutants(t *testing.T) {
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

// TestModel_ReceiptRefuses: a round that takes different keys for one loses nothing.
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

// TestCrashAtEveryWrite: the power fails, or the process is killed, at each change of the disk during
// two rounds, of which the second removes tombstones. The log is whole, knows what is gone, and is
// cleaned in the end.
func TestCrashAtEveryWrite(t *testing.T) {
	for k, crashed := 0, true; crashed; k++ {
		for _, after := range []func(*vfs.Mem) *vfs.Mem{(*vfs.Mem).Kill, func(m *vfs.Mem) *vfs.Mem { return m.Crash(uint64(k)) }} {
			r := newReplica(t, 1)
			r.topic.SegmentBytes = 300                         // several pieces
			r.job.Settings.KeyMemory = 8 * compaction.KeyBytes // two passes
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

// TestTransactions_LeaveNothingBehind: a producer whose epoch rises with every marker commits one key again and again, as a
// stream processor does with its offsets. Only the last transaction stays.
func TestTransactions_LeaveNothingBehind(t *testing.T) {
	r := newReplica(t, 1)
	for i := range 30 {
		p := &record.Producer{ID: rising, Epoch: r.epochs[rising]}
		r.append(record.Options{Transactional: true, Producer: p}, record.Record{Key: []byte("k"), Value: fmt.Append(nil, i)})
		r.end(rising, i%2 == 1)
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
