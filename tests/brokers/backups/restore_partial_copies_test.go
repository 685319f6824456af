package backups_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

var restoreAllAsItIs = archivecall.Call{Kind: archivecall.Restore, Restore: archivecall.RestoreOptions{All: true, AllowIncomplete: true}}

func mayClaim(v fixture.ArchiveCluster) bool {
	v.T.Helper()
	_, err := v.Try(archivecall.Call{Kind: archivecall.Claim, DryRun: true})
	if err != nil && !strings.Contains(err.Error(), "lacks 1 of") {
		v.T.Fatal(err)
	}
	return err == nil
}

// planOfOrders returns the dry-run plan for restoring "orders" under another name.
func planOfOrders(v fixture.ArchiveCluster) *archivecall.Plan {
	call := fixture.RestoreAs("orders", "other", "")
	call.Kind, call.DryRun = archivecall.Restore, true
	return v.Call(call).Plan
}

// successor stops the cluster, and starts a new cluster on the same store with the given planted faults.
func successor(v fixture.ArchiveCluster, faults string) fixture.ArchiveCluster {
	v.StopAll()
	w := v.Another(1)
	w.Faults = faults
	w.StopAll()
	w.StartAll()
	return w
}

// copyOfAHalfCopy returns a test in which a new cluster restores the newest point, which has a half-restored topic.
// The point is created while the first restore runs or, if `finishes` is true, after that restore was ended early.
func copyOfAHalfCopy(finishes bool) func(*testing.T, string) error {
	return func(t *testing.T, faults string) error {
		v := startFaultyRig(t, "")
		h := purgeAndRestoreHalf(v)
		if finishes {
			v.Call(archivecall.Call{Kind: archivecall.Finish, Number: h.number})
		}
		v.AnyPoint()
		w := successor(v, faults)
		h.heal()
		w.AwaitRestore(w.BeginRestore(restoreAllAsItIs))
		if mayClaim(w) {
			return fmt.Errorf("a claim counts a copy with %d of %d records", len(w.Records("orders")), len(h.want))
		}
		w.Call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		w.Point()
		if plan := planOfOrders(w); len(plan.Obstacles) == 0 {
			return fmt.Errorf("a restore takes the copy of the copy for the topic: %+v", plan)
		}
		return nil
	}
}

func TestPartialCopy_OnlyWarnsOnceItsOriginalHasExpired(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		h := purgeAndRestoreHalf(v)
		v.Call(archivecall.Call{Kind: archivecall.Finish, Number: h.number})
		v.Point()
		for _, name := range v.Stored(".point") { // delete the original topic's restore points, but keep its chunks
			if strings.Contains(name, h.point) {
				v.Must(v.Store.Remove(name))
				break
			}
			v.Must(v.Store.Remove(name))
		}
		w := successor(v, "")
		if plan := planOfOrders(w); len(plan.Obstacles) > 0 || !strings.Contains(fmt.Sprint(plan.Warnings), "never completed") {
			t.Fatalf("the plan is %+v", plan)
		}
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		if !mayClaim(w) {
			t.Error("a claim is refused, although the cluster has all that the archive has")
		}
	})
}

func TestClaim_CountsTheOriginalOfARunningRestoreUntilItIsDeleted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		h := purgeAndRestoreHalf(v)
		v.AnyPoint()
		w := successor(v, "")
		h.heal()
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		if !mayClaim(w) {
			t.Error("the whole original does not count")
		}
		deleteTopic(w, "orders")
		if mayClaim(w) {
			t.Error("a deleted copy counts")
		}
	})
}

func TestClaim_CountsNoDeletedCopy(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		backUpOrders(v).heal()
		w := successor(v, "")
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		deleteTopic(w, "orders")
		if mayClaim(w) {
			t.Error("a deleted copy counts")
		}
	})
}

// startMirroringRig starts a second cluster with the same object store and a mirror link to the first cluster.
func startMirroringRig(v fixture.ArchiveCluster) (fixture.ArchiveCluster, fixture.Sites) {
	w := v.Another(1, "mirror.link."+fixture.LinkName+".bootstrap.servers", v.Addresses())
	return w, fixture.Sites{T: v.T, Target: w.TxnCluster, Source: v.TxnCluster}
}

func TestClaim_CountsAMirrorOnlyWithAllThatThePointHas(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		backUpOrders(v).heal()
		w, s := startMirroringRig(v)
		s.Mirror("orders")
		s.AwaitEnd("orders", 6)
		if !mayClaim(w) {
			t.Error("a mirror that has it all does not count")
		}
		w.StopAll()
		s.Write("orders", 6, 9)
		v.Point()
		v.StopAll()
		w.StartAll()
		if mayClaim(w) {
			t.Error("a mirror counts with 6 of 9 records")
		}
		w.Call(archivecall.Call{Kind: archivecall.Claim, Force: true})
		w.Point()
		if plan := planOfOrders(w); len(plan.Obstacles) == 0 {
			t.Errorf("a restore takes the mirror for the topic: %+v", plan)
		}
		v.StartAll()
		s.AwaitEnd("orders", 9)
		w.Point()
		if plan := planOfOrders(w); len(plan.Obstacles) > 0 || !strings.Contains(fmt.Sprint(plan.Warnings), "was a mirror") {
			t.Errorf("the plan for a mirror that has caught up is %+v", plan)
		}
	})
}

func TestRestore_TakesNoNewMirrorForOneThatHadMore(t *testing.T) {
	for name, keptFor := range map[string]string{"kept": "86400000", "purged": "0"} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.NewArchiveCluster(t, 1)
				v.Start()
				v.Topic("orders", 1)
				w, s := startMirroringRig(v)
				w.World.Network.SetLink(w.Brokers[0].Host, v.Brokers[0].Host, vnet.Link{Latency: 200 * time.Millisecond})
				withholds := s.Withholding()
				w.Call(archivecall.Call{Kind: archivecall.Init})
				s.Write("orders", 0, 6)
				s.Mirror("orders")
				s.AwaitEnd("orders", 6)
				w.Point()
				setForAll(w, config.DeletedKeptForKey, keptFor)
				deleteTopic(w, "orders")

				withholds.Store(true)
				s.Mirror("orders")
				w.Point()
				if plan := planOfOrders(w); len(plan.Obstacles) == 0 {
					t.Errorf("a restore takes the empty mirror for the topic: %+v", plan)
				}
				withholds.Store(false)
				s.AwaitEnd("orders", 6)
				w.Point()
				if plan := planOfOrders(w); len(plan.Obstacles) > 0 {
					t.Errorf("the plan for a mirror that has caught up is %+v", plan)
				}
			})
		})
	}
}

func TestClaim_CountsNoMirrorThatWasForcedTooEarly(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		backUpOrders(v).heal()
		w, s := startMirroringRig(v)
		s.Mirror("orders")
		s.AwaitEnd("orders", 6)
		v.Must(s.Promote(mirrorcall.Promotion{Force: true}))
		if !mayClaim(w) {
			t.Error("a mirror that had it all does not count")
		}
		s.Write("orders", 6, 9)
		v.Point()
		if mayClaim(w) {
			t.Error("a mirror counts with 6 of 9 records")
		}
	})
}

func TestPromotion_WaitsForARestoreAtTheSource(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		h := purgeAndRestoreHalf(v)
		_, s := startMirroringRig(v)
		s.Mirror("orders")
		s.AwaitEnd("orders", 3)
		obstacles := func() []cutover.Obstacle {
			plan, err := s.Link().PlanPromotion(t.Context(), cutover.Promotion{})
			v.Must(err)
			return plan.Obstacles
		}
		if got := obstacles(); len(got) != 1 || got[0].Cause != "unfinished" {
			t.Errorf("with half of the records, the obstacles are %v", got)
		}
		h.heal()
		v.AwaitRestore(h.number)
		s.AwaitEnd("orders", 6)
		if got := obstacles(); len(got) > 0 {
			t.Errorf("with all records, the obstacles are %v", got)
		}
	})
}

func TestPartialCopy_IsNamedWhereItCanBeUndeleted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startFaultyRig(t, "")
		h := backUpOrders(v)
		deleteTopic(v, "orders")
		number := restoreHalf(v, fixture.RestoreOrders)
		deleteTopic(v, "orders")
		v.AwaitRestore(number)
		conn := &ops.Conn{Client: v.Admin}
		kept, err := ops.Deletions(t.Context(), conn)
		v.Must(err)
		original, half := kept.Topics[0], kept.Topics[1]
		if original.Partial || !half.Partial {
			t.Errorf("the deleted topics are %+v", kept.Topics)
		}
		if advice := fmt.Sprint(planOfOrders(v).Warnings); !strings.Contains(advice, original.ID+" --force") {
			t.Errorf("the advice is %s", advice)
		}
		_, err = ops.Undeletion{ID: half.ID, Name: "orders"}.Send(t.Context(), conn)
		v.Must(err)
		plan := v.Call(archivecall.Call{Kind: archivecall.Restore, Choice: archivecall.Choice{Point: h.point}, DryRun: true,
			Restore: archivecall.RestoreOptions{All: true, SkipExisting: true}}).Plan
		if !slices.ContainsFunc(plan.Obstacles, func(text string) bool { return strings.Contains(text, "not known to be whole") }) {
			t.Errorf("beside the undeleted copy, the plan is %+v", plan)
		}
	})
}

// Restore points of an earlier release do not mark partial copies. Any topic that replaced another topic of the
// same name may therefore be a partial copy, and the restore plan must warn.
func TestRestore_SaysThatANameHasMeantSeveralTopics(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 6)
		v.Point()
		if plan := planOfOrders(v); len(plan.Warnings) > 0 {
			t.Errorf("with one topic: %q", plan.Warnings)
		}
		deleteTopic(v, "orders")
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 2)
		v.Point()
		if plan := planOfOrders(v); !strings.Contains(fmt.Sprint(plan.Warnings), "deleted topic of that name with 6 offsets") {
			t.Errorf("with two: %q", plan.Warnings)
		}
	})
}
