package backups_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/fixture"
)

// startFaultyRig is like StartArchiveCluster, but starts a single broker with the given deliberate bugs (planted
// faults).
func startFaultyRig(t *testing.T, faults string, settings ...string) fixture.ArchiveCluster {
	v := fixture.NewArchiveCluster(t, 1, settings...)
	v.Faults = faults
	v.Start()
	v.Call(archivecall.Call{Kind: archivecall.Init})
	return v
}

func deleteTopic(v fixture.ArchiveCluster, name string) {
	v.T.Helper()
	_, err := kadm.NewClient(v.Admin).DeleteTopic(v.T.Context(), name)
	v.Must(err)
	v.Admin.PurgeTopicsFromClient(name)
}

// halfRestore is a restore of "orders" that has copied three of six records, and cannot read the other three.
type halfRestore struct {
	number int64
	point  string   // the restore point with all six records
	want   []string // all six records
	heal   func()
}

// backUpOrders backs up six records in two chunks, and makes the second chunk unreadable.
func backUpOrders(v fixture.ArchiveCluster) (h halfRestore) {
	v.Topic("orders", 1)
	v.Produce(v.Admin, "orders", 0, 0, 3)
	v.Point()
	v.Produce(v.Admin, "orders", 0, 3, 6)
	h.point, h.want = v.Point().Point, v.Records("orders")
	chunk := v.Stored(".chunk")[1]
	content, err := vfs.ReadFile(v.Store, chunk, 1<<20)
	v.Must(err)
	v.Must(v.Store.Remove(chunk))
	h.heal = func() { v.Must(vfs.WriteFile(v.Store, chunk, content)) }
	return h
}

func restoreHalf(v fixture.ArchiveCluster, call archivecall.Call) int64 {
	number := v.BeginRestore(call)
	v.Await("half of the records are back", func() bool { return len(v.Records("orders")) == 3 })
	return number
}

// purgeAndRestoreHalf backs up and purges "orders", then starts a restore that gets stuck halfway. Afterwards the
// cluster retains deleted topics again.
func purgeAndRestoreHalf(v fixture.ArchiveCluster) halfRestore {
	h := backUpOrders(v)
	setForAll(v, config.DeletedKeptForKey, "0")
	deleteTopic(v, "orders")
	setForAll(v, config.DeletedKeptForKey, "86400000")
	h.number = restoreHalf(v, fixture.RestoreOrders)
	return h
}

// restoreAfterACancel cancels a stuck restore and repeats it, and returns an error if records are missing. Restore
// points are created during the first restore and after it.
func restoreAfterACancel(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults)
	h := purgeAndRestoreHalf(v)
	v.AnyPoint()
	deleteTopic(v, "orders")
	v.AwaitRestore(h.number)
	h.heal()
	v.Point()
	plan := v.Call(archivecall.Call{Kind: archivecall.Restore, Restore: archivecall.RestoreOptions{All: true}, DryRun: true}).Plan
	if len(plan.Topics) > 0 {
		t.Errorf("a restore of all brings %+v", plan.Topics)
	}
	v.AwaitRestore(v.BeginRestore(fixture.RestoreOrders))
	if got := v.Records("orders"); !slices.Equal(got, h.want) {
		return fmt.Errorf("the second restore has brought %d of %d records", len(got), len(h.want))
	}
	return nil
}

// restoreAfterAFinish ends a stuck restore early, writes to the partial topic, and deletes it. It returns an error
// if a later restore mistakes the partial copy for the original topic.
func restoreAfterAFinish(t *testing.T, faults string) error {
	v := startFaultyRig(t, faults)
	h := purgeAndRestoreHalf(v)
	v.Call(archivecall.Call{Kind: archivecall.Finish, Number: h.number})
	h.heal()
	v.Produce(v.Admin, "orders", 0, 6, 7)
	opened := v.Records("orders")
	v.Point()
	deleteTopic(v, "orders")
	for _, call := range []archivecall.Call{fixture.RestoreOrders,
		{Kind: archivecall.Restore, Restore: archivecall.RestoreOptions{All: true}}} {
		call.DryRun = true
		if plan := v.Call(call).Plan; !strings.Contains(fmt.Sprint(plan.Obstacles), "never completed") {
			return fmt.Errorf("a restore takes the copy for the topic: %+v", plan)
		}
	}
	v.WantRestored("orders", h.point, h.want)
	accepting := fixture.RestoreOrders
	accepting.Restore.AllowIncomplete = true
	v.AwaitRestore(v.BeginRestore(accepting))
	if got := v.Records("orders"); !slices.Equal(got, opened) {
		t.Errorf("the copy with its own record has come back as %q", got)
	}
	return nil
}

// claimWithHalfCopies returns an error if a new cluster can claim the archive with a half-restored topic: while the
// restore runs, after it is cancelled, or after it is ended early.
func claimWithHalfCopies(t *testing.T, faults string) error {
	v := startFaultyRig(t, "")
	h := backUpOrders(v)
	v.StopAll()
	w := v.Another(1)
	w.Faults = faults
	w.StopAll()
	w.StartAll()
	var wrong []string
	tryClaim := func(when string) {
		if _, err := w.Try(archivecall.Call{Kind: archivecall.Claim, DryRun: true}); !strings.Contains(fmt.Sprint(err), "lacks 1 of") {
			wrong = append(wrong, fmt.Sprint(when, ": ", err))
		}
	}
	all := archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}
	number := restoreHalf(w, all)
	tryClaim("running")
	deleteTopic(w, "orders")
	w.AwaitRestore(number)
	tryClaim("cancelled")
	w.Call(archivecall.Call{Kind: archivecall.Finish, Number: restoreHalf(w, all)})
	tryClaim("cut short")
	h.heal()
	w.WantRestored("orders", "", h.want)
	w.Call(archivecall.Call{Kind: archivecall.Claim})
	if len(wrong) > 0 {
		return fmt.Errorf("a claim counts the copy: %q", wrong)
	}
	return nil
}
