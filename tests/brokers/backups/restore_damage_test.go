package backups_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// ledger returns the loss ledger as JSON.
func ledger(v fixture.ArchiveCluster) string {
	report, err := brokertest.ReportOf(v.T, v.Admin, v.Brokers[0].ID, "/v1/losses")
	v.Must(err)
	return string(report)
}

func TestRestore_GoesOnAfterALostChunk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		v.SeekGroup("billing", "orders", 2)
		v.Point()
		want := slices.Delete(v.Records("orders"), 3, 6)
		w := successor(v, "")
		w.Must(w.Store.Remove(w.Stored(".chunk")[1]))
		number := restoreHalf(w, fixture.RestoreOrders)
		awaitTrouble(w, objects.Missing, finding.Problem)
		if a := w.Call(archivecall.Call{Kind: archivecall.Finish, Number: number, SkipDamage: true}); !a.Shortfall.GoesOn {
			t.Fatalf("the restore ends at once: %+v", a)
		}
		w.StopAll()
		w.StartAll()
		r := w.AwaitRestore(number)
		if got := w.Records("orders"); !slices.Equal(got, want) || r.Phase != "cut-short" || r.SkippedOffsets != 3 {
			t.Errorf("got %q, want %q: %+v", got, want, r)
		}
		if losses := ledger(w); !strings.Contains(losses, "orders-0 offsets 3 to 5") {
			t.Errorf("the ledger has %s", losses)
		}
		fixture.GapClusterOf(w.Cluster, w.Admin).WantMissed("billing", "records-given-up 3 to 5")
	})
}

func TestRestore_NeedsNoManifest(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		want := v.Records("orders")
		w := successor(v, "")
		for _, name := range w.Stored(".manifest")[1:] {
			w.Must(w.Store.Remove(name))
		}
		w.WantRestored("orders", "", want)
	})
}

// A stopped partition is retried again and again, and each retry passes its divergence check before it meets the damage.
func TestRestore_FinishSeesTheDamageDuringEveryRetry(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		w := successor(v, "")
		w.Must(w.Store.Remove(w.Stored(".chunk")[1]))
		plan := archivecall.Call{Kind: archivecall.Finish, Number: w.BeginRestore(fixture.RestoreOrders), SkipDamage: true, DryRun: true}
		wasSeen := false
		for range 500 {
			a := w.Call(plan)
			if wasSeen && !a.Shortfall.GoesOn {
				t.Fatalf("the restore would end at once, without its intact records: %+v", a.Lacking)
			}
			wasSeen = a.Shortfall.GoesOn
			time.Sleep(3 * time.Millisecond)
		}
		if !wasSeen {
			t.Error("the restore has not met the damage")
		}
	})
}

// The operator has confirmed a plan that gives up only damaged records, and the leader restarts before the call.
func TestRestore_FinishKeepsToTheConfirmedPlan(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		want := slices.Delete(v.Records("orders"), 3, 6)
		w := successor(v, "")
		w.Must(w.Store.Remove(w.Stored(".chunk")[1]))
		number := restoreHalf(w, fixture.RestoreOrders)
		w.StopAll()
		slowReads(w, time.Second)
		w.StartAll()
		w.Call(archivecall.Call{Kind: archivecall.Finish, Number: number, SkipDamage: true})
		w.AwaitRestore(number)
		if got := w.Records("orders"); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
