package brokers_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/storage/objects"
)

// ledger returns the loss ledger as JSON.
func (v archiveRig) ledger() string {
	report, err := reportOf(v.t, v.admin, v.boxes[0].id, "/v1/losses")
	v.must(err)
	return string(report)
}

func TestRestore_GoesOnAfterALostChunk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		v.seek("billing", "orders", 2)
		v.point()
		want := slices.Delete(v.records("orders"), 3, 6)
		w := v.successor("")
		w.must(w.store.Remove(w.stored(".chunk")[1]))
		number := w.restoreHalf(restoreOrders)
		w.awaitTrouble(objects.Missing, trouble.Problem)
		if a := w.call(archivecall.Call{Kind: archivecall.Finish, Number: number, SkipDamage: true}); !a.Shortfall.GoesOn {
			t.Fatalf("the restore ends at once: %+v", a)
		}
		w.stopAll()
		w.startAll()
		r := w.awaitRestore(number)
		if got := w.records("orders"); !slices.Equal(got, want) || r.Phase != "cut-short" || r.SkippedOffsets != 3 {
			t.Errorf("got %q, want %q: %+v", got, want, r)
		}
		if losses := w.ledger(); !strings.Contains(losses, "orders-0 offsets 3 to 5") {
			t.Errorf("the ledger has %s", losses)
		}
		gapRig{w.flock, w.admin, kadm.NewClient(w.admin)}.wantMissed("billing", "records-given-up 3 to 5")
	})
}

func TestRestore_NeedsNoManifest(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		want := v.records("orders")
		w := v.successor("")
		for _, name := range w.stored(".manifest")[1:] {
			w.must(w.store.Remove(name))
		}
		w.wantRestored("orders", "", want)
	})
}

// A stopped partition is retried again and again, and each retry passes its divergence check before it meets the damage.
func TestRestore_FinishSeesTheDamageDuringEveryRetry(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		w := v.successor("")
		w.must(w.store.Remove(w.stored(".chunk")[1]))
		plan := archivecall.Call{Kind: archivecall.Finish, Number: w.beginRestore(restoreOrders), SkipDamage: true, DryRun: true}
		wasSeen := false
		for range 500 {
			a := w.call(plan)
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
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		want := slices.Delete(v.records("orders"), 3, 6)
		w := v.successor("")
		w.must(w.store.Remove(w.stored(".chunk")[1]))
		number := w.restoreHalf(restoreOrders)
		w.stopAll()
		w.slowReads(time.Second)
		w.startAll()
		w.call(archivecall.Call{Kind: archivecall.Finish, Number: number, SkipDamage: true})
		w.awaitRestore(number)
		if got := w.records("orders"); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
