package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
)

// startFaultyRig is like startArchiveRig, but starts a single broker with the given deliberate bugs (planted
// faults).
func startFaultyRig(t *testing.T, faults string, settings ...string) archiveRig {
	v := newArchiveRig(t, 1, settings...)
	v.faults = faults
	v.begin()
	v.call(archivecall.Call{Kind: archivecall.Init})
	return v
}

func (v archiveRig) deleteTopic(name string) {
	v.t.Helper()
	_, err := kadm.NewClient(v.admin).DeleteTopic(v.t.Context(), name)
	v.must(err)
	v.admin.PurgeTopicsFromClient(name)
}

var restoreOrders = archivecall.Call{Kind: archivecall.Restore, Topics: []string{"orders"}}

// halfRestore is a restore of "orders" that has copied three of six records, and cannot read the other three.
type halfRestore struct {
	number int64
	point  string   // the restore point with all six records
	want   []string // all six records
	heal   func()
}

// backUpOrders backs up six records in two chunks, and makes the second chunk unreadable.
func (v archiveRig) backUpOrders() (h halfRestore) {
	v.topic("orders", 1)
	v.produce(v.admin, "orders", 0, 0, 3)
	v.point()
	v.produce(v.admin, "orders", 0, 3, 6)
	h.point, h.want = v.point().Point, v.records("orders")
	chunk := v.stored(".chunk")[1]
	content, err := vfs.ReadFile(v.store, chunk, 1<<20)
	v.must(err)
	v.must(v.store.Remove(chunk))
	h.heal = func() { v.must(vfs.WriteFile(v.store, chunk, content)) }
	return h
}

func (v archiveRig) restoreHalf(call archivecall.Call) int64 {
	number := v.beginRestore(call)
	v.eventually("half of the records are back", func() bool { return len(v.records("orders")) == 3 })
	return number
}

// purgeAndRestoreHalf backs up and purges "orders", then starts a restore that gets stuck halfway. Afterwards the
// cluster retains deleted topics again.
func (v archiveRig) purgeAndRestoreHalf() halfRestore {
	h := v.backUpOrders()
	v.setForAll(config.DeletedKeptForKey, "0")
	v.deleteTopic("orders")
	v.setForAll(config.DeletedKeptForKey, "86400000")
	h.number = v.restoreHalf(restoreOrders)
	return h
}

// restoreAfterACancel cancels a stuck restore and repeats it, and returns an error if records are missing. Restore
// points are created during the first restore and after it.
func restoreAfterACancel(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults)
	h := v.purgeAndRestoreHalf()
	v.anyPoint()
	v.deleteTopic("orders")
	v.awaitRestore(h.number)
	h.heal()
	v.point()
	plan := v.call(archivecall.Call{Kind: archivecall.Restore, Restore: archivecall.RestoreOptions{All: true}, DryRun: true}).Plan
	if len(plan.Topics) > 0 {
		t.Errorf("a restore of all brings %+v", plan.Topics)
	}
	v.awaitRestore(v.beginRestore(restoreOrders))
	if got := v.records("orders"); !slices.Equal(got, h.want) {
		return fmt.Errorf("the second restore has brought %d of %d records", len(got), len(h.want))
	}
	return nil
}

// restoreAfterAFinish ends a stuck restore early, writes to the partial topic, and deletes it. It returns an error
// if a later restore mistakes the partial copy for the original topic.
func restoreAfterAFinish(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults)
	h := v.purgeAndRestoreHalf()
	v.call(archivecall.Call{Kind: archivecall.Finish, Number: h.number})
	h.heal()
	v.produce(v.admin, "orders", 0, 6, 7)
	opened := v.records("orders")
	v.point()
	v.deleteTopic("orders")
	for _, call := range []archivecall.Call{restoreOrders, {Kind: archivecall.Restore, Restore: archivecall.RestoreOptions{All: true}}} {
		call.DryRun = true
		if plan := v.call(call).Plan; !strings.Contains(fmt.Sprint(plan.Obstacles), "never completed") {
			return fmt.Errorf("a restore takes the copy for the topic: %+v", plan)
		}
	}
	v.wantRestored("orders", h.point, h.want)
	accepting := restoreOrders
	accepting.Restore.AllowIncomplete = true
	v.awaitRestore(v.beginRestore(accepting))
	if got := v.records("orders"); !slices.Equal(got, opened) {
		t.Errorf("the copy with its own record has come back as %q", got)
	}
	return nil
}

// claimWithHalfCopies returns an error if a new cluster can claim the archive with a half-restored topic: while the
// restore runs, after it is cancelled, or after it is ended early.
func claimWithHalfCopies(t *testing.T, faults string) error {
	v := startFaultyRig(t, "")
	h := v.backUpOrders()
	v.stopAll()
	w := v.another(1)
	w.faults = faults
	w.stopAll()
	w.startAll()
	var wrong []string
	tryClaim := func(when string) {
		if _, err := w.try(archivecall.Call{Kind: archivecall.Claim, DryRun: true}); !strings.Contains(fmt.Sprint(err), "lacks 1 of") {
			wrong = append(wrong, fmt.Sprint(when, ": ", err))
		}
	}
	all := archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}
	number := w.restoreHalf(all)
	tryClaim("running")
	w.deleteTopic("orders")
	w.awaitRestore(number)
	tryClaim("cancelled")
	w.call(archivecall.Call{Kind: archivecall.Finish, Number: w.restoreHalf(all)})
	tryClaim("cut short")
	h.heal()
	w.wantRestored("orders", "", h.want)
	w.call(archivecall.Call{Kind: archivecall.Claim})
	if len(wrong) > 0 {
		return fmt.Errorf("a claim counts the copy: %q", wrong)
	}
	return nil
}
