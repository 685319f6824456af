package log_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/tests/harness/sizetest"
)

// After any appends, truncations, compactions, deletions and restarts, a read_committed consumer must get exactly
// the committed records, and the LSO must agree with the markers.
func TestTransactions_Model(t *testing.T) {
	for seed := range sizetest.Pick[uint64](25, 1500) {
		w := newTxnWorld(seed, 0)
		if err := w.play(150); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if _, err := w.l.Checkpoint(); err != nil {
			t.Fatal(err)
		}
		scrubAll(t, w.l)
		if found := w.findings(); found != "" {
			t.Fatalf("seed %d: %s", seed, found)
		}
	}
}

// The transaction model's invariants must also hold after a power loss or a process kill at any disk operation.
func TestTransactions_CrashAtEveryWrite(t *testing.T) {
	sizetest.SkipSweep(t)
	for seed := range sizetest.Pick[uint64](1, 15) {
		whole := newTxnWorld(seed, 0)
		must(t, whole.play(25))
		for step := 25; step < sizetest.Pick(45, 80); step++ {
			disk, before := whole.disk, whole.disk.Ops()
			must(t, whole.play(1))
			for k := range disk.Ops() - before {
				w := newTxnWorld(seed, 0)
				must(t, w.play(step))
				w.disk.CrashAfter(k)
				if err := w.play(10); err != nil {
					t.Fatalf("seed %d, change %d of step %d: %v", seed, k, step, err)
				}
			}
		}
	}
}

// The transaction model must fail whenever one of the rules is disabled.
func TestTransactions_Mutants(t *testing.T) {
	sizetest.SkipSweep(t)
	for name, m := range map[string]struct {
		mutant uint8
		found  string
	}{
		"only the header of a marker is read":    {log.SkipMarker, "does not know the coordinator"},
		"an uncommitted marker counts":           {log.TrustMarker, "behind the open transaction"},
		"retention passes an open transaction":   {log.RetainOpen, "the log starts at"},
		"a lost index is an empty one":           {log.TrustLostIndex, "gets the aborted"},
		"the index keeps markers that were cut":  {log.KeepCutMarkers, "a reader"},
		"a marker in a later segment is missed":  {log.OneSegment, "gets the aborted"},
		"old records meet the indexes of others": {log.MixSegments, "a reader"},
		"an entry outlives its abort marker":     {keepIndexes, "drops the committed"},
	} {
		found := false
		for seed := uint64(0); seed < 200 && !found; seed++ {
			found = strings.Contains(fmt.Sprint(newTxnWorld(seed, m.mutant).play(150)), m.found)
		}
		if !found {
			t.Errorf("%s: no seed finds %q", name, m.found)
		}
	}
}

func (w *txnWorld) seal() error {
	err := errors.Join(w.l.Roll(), w.commit(w.l.End()))
	_, checkpointErr := w.l.Checkpoint()
	return errors.Join(err, checkpointErr)
}

// A producer snapshot shows a transaction as open. Compaction removes the transaction's records and marker, and
// that snapshot then becomes the newest. The LSO must not get stuck.
func TestTransactions_OldTableAfterCleaning(t *testing.T) {
	play := func(mutant uint8) error {
		w := newTxnWorld(1, mutant)
		must(t, errors.Join(w.write(1), w.seal(), w.mark(1, false), w.write(0), w.seal()))
		for w.l.Ledger().Reaped == 0 {
			must(t, w.clean())
		}
		must(t, w.disk.Remove(segmentFile(w.l.End(), ".window")))
		must(t, w.reopen(w.disk.Kill()))
		return w.verify()
	}
	must(t, play(0))
	if err := play(log.KeepOldTables); !strings.Contains(fmt.Sprint(err), "stuck") {
		t.Errorf("with the old table: %v", err)
	}
}

// damagedMarker returns a log with plain records at offsets 0 and 7, an aborted transaction at 2 whose marker at 4
// is corrupt, and a committed transaction of the same producer at 9. The log was reopened without producer
// snapshots. `sound` is the marker's intact bytes.
func damagedMarker(t *testing.T, mutant uint8, without ...string) (w *txnWorld, sound []byte) {
	w = newTxnWorld(1, mutant)
	must(t, errors.Join(w.write(0), w.write(1), w.mark(1, false), w.write(0), w.write(0), w.seal()))
	must(t, errors.Join(w.write(1), w.mark(1, true), w.write(2), w.seal()))
	rng, err := w.l.Read(4, 5, 0, true)
	must(t, err)
	batches, err := batchesOf(rng)
	rng.Source.Release()
	must(t, errors.Join(err, w.l.Close(), w.disk.FlipBit(segmentFile(0, ".log"), rng.Position+70)))
	must(t, w.reopen(w.disk, append(without, ".window")...))
	return w, batches[0]
}

func TestTransactions_DamageHoldsTheStableOffsetUntilRepair(t *testing.T) {
	w, sound := damagedMarker(t, 0, ".transactions")
	txns := w.l.Transactions()
	for range 2 { // The second iteration follows a checkpoint and a restart.
		if stable := txns.LastStable(w.high); stable != 2 || txns.Damage() == nil {
			t.Fatalf("the last stable offset is %d, damage %v; the transaction at 2 may be open", stable, txns.Damage())
		}
		must(t, errors.Join(w.write(0), w.seal(), w.reopen(w.disk.Kill())))
		txns = w.l.Transactions()
	}
	rng, err := w.l.Read(2, 4, 0, true)
	must(t, err)
	if _, err := txns.Aborted(rng); !errors.Is(err, log.ErrWound) {
		t.Errorf("without its index the damaged segment answers: %v", err)
	}
	rng.Source.Release()
	if rebuilt, err := txns.Resume(&sync.Mutex{}); rebuilt || err != nil {
		t.Errorf("rebuilt before the repair: %v, %v", rebuilt, err)
	}
	must(t, w.l.Heal(&w.l.Wounds()[0], sound))
	if rebuilt, err := txns.Resume(&sync.Mutex{}); !rebuilt || err != nil || txns.Damage() != nil {
		t.Fatalf("after the repair: %v, %v, damage %v", rebuilt, err, txns.Damage())
	}
	must(t, w.verify())

	w, _ = damagedMarker(t, log.PassHole)
	if stable := w.l.Transactions().LastStable(w.high); stable <= 4 {
		t.Errorf("the planted fault leaves the last stable offset at %d: the test shows nothing", stable)
	}
}

func TestTransactions_DamageDoesNotStopRetention(t *testing.T) {
	retain := func(mutant uint8) *txnWorld {
		w, _ := damagedMarker(t, mutant)
		must(t, errors.Join(w.l.Sync(), w.l.TruncateSuffix(9))) // so that no marker follows the corrupt one
		w.forgetTruncated()
		w.high, w.committed, w.o.Config.RetentionBytes = 9, 9, 0
		w.l.SetConfig(w.o.Config)
		_, err := w.l.Retain(1000, w.high)
		must(t, err)
		return w
	}
	w := retain(0)
	_, err := w.l.Transactions().Resume(&sync.Mutex{})
	must(t, errors.Join(err, w.write(0), w.commit(w.l.End()), w.verify()))
	if start := w.l.Start(); start != 9 {
		t.Errorf("the log starts at %d, before the end of the damaged segment", start)
	}
	if start := retain(log.KeepHole).l.Start(); start != 0 {
		t.Errorf("with the planted fault the log starts at %d: the test shows nothing", start)
	}
}

// A log without transactions has no transaction index. No flipped bit may hold back its LSO, not even the transactional flag.
func TestTransactions_PlainLog(t *testing.T) {
	w := newTxnWorld(1, 0)
	must(t, errors.Join(w.write(0), w.write(0), w.seal(), w.write(0), w.commit(w.l.End()), w.l.Close()))
	entries, err := w.disk.ReadDir(testDir)
	must(t, err)
	for _, e := range entries {
		if path.Ext(e.Name) == ".transactions" {
			t.Errorf("the log has the file %s", e.Name)
		}
	}
	must(t, w.disk.Corrupt(segmentFile(0, ".log"), 22, []byte{0x10}))
	must(t, w.reopen(w.disk, ".window"))
	if txns := w.l.Transactions(); txns.LastStable(w.high) != w.high {
		t.Errorf("the last stable offset is %d of %d", txns.LastStable(w.high), w.high)
	}
}

// Looking up aborted transactions must not open the indexes of unrelated later segments, so that a fetch's cost
// does not grow with the log.
func TestTransactions_LookupOpensNoLaterIndex(t *testing.T) {
	w := newTxnWorld(1, 0)
	must(t, errors.Join(w.write(1), w.seal()))
	for range 5 {
		must(t, errors.Join(w.mark(1, false), w.write(1), w.mark(1, true), w.write(1), w.seal()))
	}
	must(t, errors.Join(w.l.Close(), w.reopen(w.disk, ".transactions")))
	rng, err := w.l.Read(0, 2, 0, true)
	must(t, err)
	defer rng.Source.Release()
	list, err := w.l.Transactions().Aborted(rng)
	must(t, err)
	if missing := strings.Count(w.findings(), "rebuilds"); !slices.Equal(list, []log.Aborted{{Producer: 1}}) || missing != 4 {
		t.Errorf("aborted: %v; %d of 6 indexes were not rebuilt, want 4", list, missing)
	}
}

// After a read, the transaction indexes of sealed segments may stay only in the shared cache, not on the segments.
func TestTransactions_ReadersLeaveNoIndexBehind(t *testing.T) {
	w := newTxnWorld(1, 0)
	for range 5 {
		must(t, errors.Join(w.write(1), w.mark(1, false), w.seal()))
	}
	must(t, w.verify())
	if n := w.l.SealedTransactionIndexes(); n > 0 {
		t.Errorf("%d sealed segments hold their index", n)
	}
}

func TestTransactions_IndexIsBounded(t *testing.T) {
	w := newTxnWorld(1, 0)
	w.o.Config.SegmentBytes, w.o.Config.IndexIntervalBytes, w.o.Config.SegmentIndexBytes = 1<<20, 1<<20, 500
	w.l.SetConfig(w.o.Config)
	for id := range kafka.ProducerID(100) {
		must(t, errors.Join(w.write(id+1), w.mark(id+1, false)))
	}
	must(t, errors.Join(w.seal(), w.verify()))
	for _, s := range w.l.Closed() {
		if info, err := w.disk.Stat(segmentFile(s.Base, ".transactions")); err != nil || info.Size > 525 {
			t.Errorf("segment %d: an index of %d bytes, %v", s.Base, info.Size, err)
		}
	}
}

// A corrupt transaction index must be reported by `log check`, ignored by readers, and rebuilt by the scrub.
func TestTransactions_DamagedIndex(t *testing.T) {
	w := newTxnWorld(1, 0)
	must(t, errors.Join(w.write(1), w.mark(1, false), w.write(1), w.mark(1, true), w.seal(), w.l.Close()))
	must(t, w.disk.FlipBit(segmentFile(0, ".transactions"), 78)) // turns "aborted" into "committed"
	if found := w.findings(); !strings.Contains(found, "fault: transaction index") {
		t.Errorf("log check says %q", found)
	}
	damaged := w.disk.CrashClone(vfs.CrashOptions{})
	must(t, errors.Join(w.reopen(w.disk), w.verify(), w.reopen(damaged)))
	scrubAll(t, w.l)
	if found := w.findings(); found != "" {
		t.Errorf("after a scrub log check says %q", found)
	}
}

// Compaction ignores data below the log start offset. It may leave the batch at offset 0 but remove its marker, or
// drop a marker at offset 2 as already deleted. Neither may leave a transaction open.
func TestTransactions_BelowTheStart(t *testing.T) {
	for name, story := range map[string]func(w *txnWorld) (from, to, reaped kafka.Offset){
		"the records": func(w *txnWorld) (from, to, reaped kafka.Offset) {
			must(t, errors.Join(w.write(1), w.write(0), w.seal(), w.mark(1, true), w.seal(), w.l.SetStart(2)))
			return 4, 5, 5
		},
		"the marker": func(w *txnWorld) (from, to, reaped kafka.Offset) {
			must(t, errors.Join(w.write(1), w.seal(), w.mark(1, true), w.mark(2, true), w.seal(), w.l.SetStart(3)))
			return 2, 4, 0
		},
	} {
		w := newTxnWorld(1, 0)
		w.damaged = true
		from, to, reaped := story(w)
		round, err := w.l.BeginCleaning()
		must(t, err)
		r, err := w.l.Rewrite(from, to)
		must(t, err)
		must(t, round.Replace(r, to, reaped))
		must(t, errors.Join(w.verify(), w.disk.Remove(segmentFile(to, ".window")), w.reopen(w.disk.Kill())))
		if err := w.verify(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A producer's only batch is below the log start offset, and the producer state is rebuilt. Its next sequence must
// still be accepted.
func TestTransactions_SequencesOutliveATrim(t *testing.T) {
	w := newTxnWorld(1, 0)
	must(t, errors.Join(w.write(1), w.mark(1, true), w.write(0), w.commit(w.l.End()), w.l.SetStart(3)))
	must(t, errors.Join(w.reopen(w.disk.Kill(), ".window"), w.verify()))
	next := w.history[0]
	next.BaseSequence = 2
	if _, err := w.l.Producers().Check(next); err != kafka.ErrNone {
		t.Errorf("the next batch gets %v: %+v", err, w.l.Producers().Producers())
	}
}

// Compaction removes the record at offset 0, superseded by a transaction whose commit marker is only in the page
// cache. The marker must survive a power loss right afterwards.
func TestTransactions_CleaningSyncsItsMarkers(t *testing.T) {
	w := newTxnWorld(1, 0)
	must(t, errors.Join(w.write(0), w.seal(), w.write(1), w.seal(), w.mark(1, true)))
	round, err := w.l.BeginCleaning()
	must(t, err)
	r, err := w.l.Rewrite(0, 2)
	must(t, err)
	must(t, round.Replace(r, 5, 0))
	must(t, w.reopen(w.disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})))
	if end := w.l.End(); end != 5 {
		t.Errorf("the log ends at %d: the old value is gone, and so is the marker of the new one", end)
	}
}
