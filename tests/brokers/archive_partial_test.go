package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/platform/vnet"
)

var restoreAllAsItIs = archivecall.Call{Kind: archivecall.Restore, Restore: archivecall.RestoreOptions{All: true, AllowIncomplete: true}}

func (v archiveRig) mayClaim() bool {
	v.t.Helper()
	_, err := v.try(archivecall.Call{Kind: archivecall.Claim, DryRun: true})
	if err != nil && !strings.Contains(err.Error(), "lacks 1 of") {
		v.t.Fatal(err)
	}
	return err == nil
}

// planOfOrders returns the dry-run plan for restoring "orders" under another name.
func (v archiveRig) planOfOrders() *archivecall.Plan {
	call := restoreAs("orders", "other", "")
	call.Kind, call.DryRun = archivecall.Restore, true
	return v.call(call).Plan
}

// successor stops the cluster, and starts a new cluster on the same store with the given planted faults.
func (v archiveRig) successor(faults string) archiveRig {
	v.stopAll()
	w := v.another(1)
	w.faults = faults
	w.stopAll()
	w.startAll()
	return w
}

// copyOfAHalfCopy returns a test in which a new cluster restores the newest point, which has a half-restored topic.
// The point is created while the first restore runs or, if `finishes` is true, after that restore was ended early.
func copyOfAHalfCopy(finishes bool) func(*testing.T, string) error {
	return func(t *testing.T, faults string) error {
		v := startFaultyRig(t, "")
		h := v.purgeAndRestoreHalf()
		if finishes {
			v.call(archivecall.Call{Kind: archivecall.Finish, Number: h.number})
		}
		v.anyPoint()
		w := v.successor(faults)
		h.heal()
		w.awaitRestore(w.beginRestore(restoreAllAsItIs))
		if w.mayClaim() {
			return fmt.Errorf("a claim counts a copy with %d of %d records", len(w.records("orders")), len(h.want))
		}
		w.call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		w.point()
		if plan := w.planOfOrders(); len(plan.Obstacles) == 0 {
			return fmt.Errorf("a restore takes the copy of the copy for the topic: %+v", plan)
		}
		return nil
	}
}

func TestPartialCopy_OnlyWarnsOnceItsOriginalHasExpired(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		h := v.purgeAndRestoreHalf()
		v.call(archivecall.Call{Kind: archivecall.Finish, Number: h.number})
		v.point()
		for _, name := range v.stored(".point") { // delete the original topic's restore points, but keep its chunks
			if strings.Contains(name, h.point) {
				v.must(v.store.Remove(name))
				break
			}
			v.must(v.store.Remove(name))
		}
		w := v.successor("")
		if plan := w.planOfOrders(); len(plan.Obstacles) > 0 || !strings.Contains(fmt.Sprint(plan.Warnings), "never completed") {
			t.Fatalf("the plan is %+v", plan)
		}
		w.awaitRestore(w.beginRestore(restoreOrders))
		if !w.mayClaim() {
			t.Error("a claim is refused, although the cluster has all that the archive has")
		}
	})
}

func TestClaim_CountsTheOriginalOfARunningRestoreUntilItIsDeleted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		h := v.purgeAndRestoreHalf()
		v.anyPoint()
		w := v.successor("")
		h.heal()
		w.awaitRestore(w.beginRestore(restoreOrders))
		if !w.mayClaim() {
			t.Error("the whole original does not count")
		}
		w.deleteTopic("orders")
		if w.mayClaim() {
			t.Error("a deleted copy counts")
		}
	})
}

func TestClaim_CountsNoDeletedCopy(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		v.backUpOrders().heal()
		w := v.successor("")
		w.awaitRestore(w.beginRestore(restoreOrders))
		w.deleteTopic("orders")
		if w.mayClaim() {
			t.Error("a deleted copy counts")
		}
	})
}

// startMirroringRig starts a second cluster with the same object store and a mirror link to the first cluster.
func (v archiveRig) startMirroringRig() (archiveRig, sites) {
	w := v.another(1, "mirror.link."+linkName+".bootstrap.servers", v.addresses())
	return w, sites{t: v.t, here: w.txnFlock, there: v.txnFlock}
}

func TestClaim_CountsAMirrorOnlyWithAllThatThePointHas(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		v.backUpOrders().heal()
		w, s := v.startMirroringRig()
		s.mirror("orders")
		s.awaitEnd("orders", 6)
		if !w.mayClaim() {
			t.Error("a mirror that has it all does not count")
		}
		w.stopAll()
		s.write("orders", 6, 9)
		v.point()
		v.stopAll()
		w.startAll()
		if w.mayClaim() {
			t.Error("a mirror counts with 6 of 9 records")
		}
		w.call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		w.point()
		if plan := w.planOfOrders(); len(plan.Obstacles) == 0 {
			t.Errorf("a restore takes the mirror for the topic: %+v", plan)
		}
		v.startAll()
		s.awaitEnd("orders", 9)
		w.point()
		if plan := w.planOfOrders(); len(plan.Obstacles) > 0 || !strings.Contains(fmt.Sprint(plan.Warnings), "was a mirror") {
			t.Errorf("the plan for a mirror that has caught up is %+v", plan)
		}
	})
}

func TestRestore_TakesNoNewMirrorForOneThatHadMore(t *testing.T) {
	for name, keptFor := range map[string]string{"kept": "86400000", "purged": "0"} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := newArchiveRig(t, 1)
				v.begin()
				v.topic("orders", 1)
				w, s := v.startMirroringRig()
				w.world.Network.SetLink(w.boxes[0].host, v.boxes[0].host, vnet.Link{Latency: 200 * time.Millisecond})
				withholds := s.withholding()
				w.call(archivecall.Call{Kind: archivecall.Init})
				s.write("orders", 0, 6)
				s.mirror("orders")
				s.awaitEnd("orders", 6)
				w.point()
				w.setForAll(config.DeletedKeptForKey, keptFor)
				w.deleteTopic("orders")

				withholds.Store(true)
				s.mirror("orders")
				w.point()
				if plan := w.planOfOrders(); len(plan.Obstacles) == 0 {
					t.Errorf("a restore takes the empty mirror for the topic: %+v", plan)
				}
				withholds.Store(false)
				s.awaitEnd("orders", 6)
				w.point()
				if plan := w.planOfOrders(); len(plan.Obstacles) > 0 {
					t.Errorf("the plan for a mirror that has caught up is %+v", plan)
				}
			})
		})
	}
}

func TestClaim_CountsNoMirrorThatWasForcedTooEarly(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		v.backUpOrders().heal()
		w, s := v.startMirroringRig()
		s.mirror("orders")
		s.awaitEnd("orders", 6)
		v.must(s.promote(mirrorcall.Promotion{Force: true}))
		if !w.mayClaim() {
			t.Error("a mirror that had it all does not count")
		}
		s.write("orders", 6, 9)
		v.point()
		if w.mayClaim() {
			t.Error("a mirror counts with 6 of 9 records")
		}
	})
}

func TestPromotion_WaitsForARestoreAtTheSource(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		h := v.purgeAndRestoreHalf()
		_, s := v.startMirroringRig()
		s.mirror("orders")
		s.awaitEnd("orders", 3)
		obstacles := func() []cutover.Obstacle {
			plan, err := s.link().PlanPromotion(t.Context(), cutover.Promotion{})
			v.must(err)
			return plan.Obstacles
		}
		if got := obstacles(); len(got) != 1 || got[0].Cause != "unfinished" {
			t.Errorf("with half of the records, the obstacles are %v", got)
		}
		h.heal()
		v.awaitRestore(h.number)
		s.awaitEnd("orders", 6)
		if got := obstacles(); len(got) > 0 {
			t.Errorf("with all records, the obstacles are %v", got)
		}
	})
}

func TestPartialCopy_IsNamedWhereItCanBeUndeleted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		h := v.backUpOrders()
		v.deleteTopic("orders")
		number := v.restoreHalf(restoreOrders)
		v.deleteTopic("orders")
		v.awaitRestore(number)
		conn := &ops.Conn{Client: v.admin}
		kept, err := ops.Deletions(t.Context(), conn)
		v.must(err)
		original, half := kept.Topics[0], kept.Topics[1]
		if original.Partial || !half.Partial {
			t.Errorf("the deleted topics are %+v", kept.Topics)
		}
		if advice := fmt.Sprint(v.planOfOrders().Warnings); !strings.Contains(advice, original.ID+" --force") {
			t.Errorf("the advice is %s", advice)
		}
		_, err = ops.Undeletion{ID: half.ID, Name: "orders"}.Send(t.Context(), conn)
		v.must(err)
		plan := v.call(archivecall.Call{Kind: archivecall.Restore, Choice: archivecall.Choice{Point: h.point}, DryRun: true,
			Restore: archivecall.RestoreOptions{All: true, SkipExisting: true}}).Plan
		if !slices.ContainsFunc(plan.Obstacles, func(text string) bool { return strings.Contains(text, "not known to be whole") }) {
			t.Errorf("beside the undeleted copy, the plan is %+v", plan)
		}
	})
}

// Restore points of an earlier release do not mark partial copies. Any topic that replaced another topic of the
// same name may therefore be a partial copy, and the restore plan must warn.
func TestRestore_SaysThatANameHasMeantSeveralTopics(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 6)
		v.point()
		if plan := v.planOfOrders(); len(plan.Warnings) > 0 {
			t.Errorf("with one topic: %q", plan.Warnings)
		}
		v.deleteTopic("orders")
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 2)
		v.point()
		if plan := v.planOfOrders(); !strings.Contains(fmt.Sprint(plan.Warnings), "deleted topic of that name with 6 offsets") {
			t.Errorf("with two: %q", plan.Warnings)
		}
	})
}
