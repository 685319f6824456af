package compactionsvc_test

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/log"
)

// replicaPair returns two identical replicas, with a value in one segment and its tombstone in the next.
func replicaPair(t *testing.T) (r, donor *replica) {
	r, donor = newReplica(t, 1), newReplica(t, 2)
	for _, x := range []*replica{r, donor} {
		for _, first := range []string{"K=v", "K"} {
			x.put(first, fmt.Sprint(x.log.End(), "=", strings.Repeat("x", 600)))
			must(t, x.log.Roll())
		}
		must(t, x.check())
	}
	return r, donor
}

// remake corrupts the first segment and starts to rebuild it from the records of the replica `donor`.
func (r *replica) remake(donor *replica) (*log.Rewrite, error) {
	entries, err := r.disk.ReadDir(dir)
	must(r.t, err)
	first := entries[slices.IndexFunc(entries, func(e vfs.DirEntry) bool { return strings.HasSuffix(e.Name, ".log") })]
	must(r.t, r.disk.FlipBit(path.Join(dir, first.Name), 500))
	_, err = r.log.ReadVerified(1, 2, 0, true)
	corruption, _ := errors.AsType[*log.CorruptionError](err)
	corruptRange, err := r.log.Wound(corruption)
	must(r.t, err)
	rewrite, err := r.log.Remake(corruptRange, donor.log.CompactionState())
	for err == nil && rewrite.Remaining().From < rewrite.Remaining().To {
		rng, failed := donor.log.Read(rewrite.Remaining().From, donor.log.End(), 1<<20, true)
		b := make([]byte, rng.Length)
		must(r.t, errors.Join(failed, vfs.ReadFull(rng.Source, b, rng.Position)))
		rng.Source.Release()
		err = rewrite.AddCopy(b, donor.log.CompactionState())
	}
	return rewrite, err
}

// This replica has already removed a value and its tombstone. A rebuild that brings the value back must also bring
// back the tombstone.
func TestRemake_AfterReaping(t *testing.T) {
	r, donor := replicaPair(t)
	r.settle()
	r.now += 2000
	r.settle()
	rewrite, err := r.remake(donor)
	must(t, err)
	must(t, rewrite.Replace())
	must(t, r.verify())
	r.want(donor.text()...)
}

// A rebuilt segment that contains a value must be discarded if a concurrent compaction round has removed the
// value's tombstone.
func TestRemake_WhileARoundReaps(t *testing.T) {
	r, donor := replicaPair(t)
	r.settle()
	r.now += 2000
	round, err := compactionsvc.Begin(r, r.job)
	must(t, err)
	done, err := round.Step()
	must(t, err)
	rewrite, err := r.remake(donor)
	for !done && err == nil {
		done, err = round.Step()
	}
	if must(t, err); r.log.Ledger().Reaped == 0 || !errors.Is(rewrite.Replace(), log.ErrChanged) {
		t.Errorf("the copy is used, with the ledger %+v", r.log.Ledger())
	}
}

// While the replica is still copying records from a leader that has removed tombstones, no rebuild may bring in
// values from another replica.
func TestRemake_InTheMiddleOfACopy(t *testing.T) {
	r, donor := replicaPair(t)
	must(t, r.log.ChangeLedger(func(x compaction.Ledger) compaction.Ledger { return x.Inherit(100, 100) }))
	if _, err := r.remake(donor); !errors.Is(err, log.ErrNotYet) {
		t.Errorf("the copy begins: %v", err)
	}
}
