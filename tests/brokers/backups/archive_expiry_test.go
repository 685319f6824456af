package backups_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// takeAway removes the first object with the given suffix from the store, and returns a function that puts the
// object back.
func takeAway(v fixture.ArchiveCluster, suffix string) (putBack func()) {
	name := v.Stored(suffix)[0]
	content, err := vfs.ReadFile(v.Store, name, 1<<20)
	v.Must(err)
	v.Must(v.Store.Remove(name))
	return func() { v.Must(vfs.WriteFile(v.Store, name, content)) }
}

// expireOrders purges the topic "orders", and waits until its records are deleted from the object store.
func expireOrders(v fixture.ArchiveCluster) {
	setForAll(v, config.DeletedKeptForKey, "0")
	deleteTopic(v, "orders")
	setForAll(v, config.ArchiveIntervalKey, "5000")
	setForAll(v, config.ArchiveHistoryKey, "0")
	v.Await("the records leave the store", func() bool { return len(v.Stored(".chunk")) == 0 })
	setForAll(v, config.ArchiveHistoryKey, "86400000")
	v.VerifiedPoint()
}

func TestExpiry_APointThatLandsAfterItsObjectsWereDeleted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		late := v.ReadBack().Verified
		land := takeAway(v, late+".point")
		land()
		expireOrders(v)
		land()
		for who, x := range map[string]fixture.ArchiveCluster{"the owner": v, "another cluster": v.Another(1)} {
			points := x.Points()
			if p := points[0]; p.Point != late || archivestatus.StateText(p.Head, p.Health) != "expired" {
				t.Errorf("%s lists %s as %s", who, p.Point, archivestatus.StateText(p.Head, p.Health))
			}
			if p := points[1]; archivestatus.StateText(p.Head, p.Health) != "complete" {
				t.Errorf("%s lists the oldest kept point as %s", who, archivestatus.StateText(p.Head, p.Health))
			}
			if plan := x.Call(fixture.RestoreOrders).Plan; !strings.Contains(fmt.Sprint(plan.Obstacles), "has expired") ||
				plan.Number != 0 {
				t.Errorf("%s restores it: %+v", who, plan)
			}
			if notes := damageOf(x, late); len(notes) != 1 || notes[0].Cause != "expired" {
				t.Errorf("%s verifies it: %+v", who, notes)
			}
		}
	})
}

func TestExpiry_NoRestoreBeginsFromAPointThatIsBeingDeleted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		point := v.ReadBack().Verified
		v.VerifiedPoint()
		var isBeingDeleted atomic.Bool
		v.Store.SetLatency(v.World.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op != vfs.OpRemove || !strings.HasSuffix(name, point+".point") {
				return 0
			}
			isBeingDeleted.Store(true)
			return 5 * time.Second
		})
		setForAll(v, config.ArchiveHistoryKey, "0")
		v.Await("the deletion is sent", isBeingDeleted.Load)
		plan := v.Call(fixture.RestoreAs("orders", "copy", point)).Plan
		if plan.Number != 0 || !strings.Contains(fmt.Sprint(plan.Obstacles), config.DeletionPausedKey) {
			t.Errorf("restore %d has begun, with the obstacles %q", plan.Number, plan.Obstacles)
		}
	})
}

func TestExpiry_UnderTheRestoreOfADrill(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			v := fixture.StartArchiveCluster(t, 1)
			backUpOrders(v)
			drill := v.Another(1)
			restoreHalf(drill, fixture.RestoreOrders)
			awaitCause(drill, objects.Missing)
			v.Point()
			expireOrders(v)
			if restarts { // a restart forces the restore point to be read again
				drill.StopAll()
				drill.StartAll()
			}
			awaitCause(drill, "expired")
			said := fmt.Sprint(archivestatus.Findings(drill.State()))
			if !strings.Contains(said, "has expired") || !strings.Contains(said, "a later point") || strings.Contains(said, "Put the") {
				t.Errorf("health says %s", said)
			}
		})
	}
}

// awaitCause waits until the only restore reports damage with the given cause. Such damage ends the restore
// command.
func awaitCause(v fixture.ArchiveCluster, cause objects.Cause) {
	v.T.Helper()
	v.Await(fmt.Sprint("the restore stops as ", cause), func() bool {
		return slices.ContainsFunc(restore.Damage(v.State().Restores[0]), func(e objects.Error) bool { return e.Cause == cause })
	})
}

func TestArchive_AnEmptiedStoreIsNotSentToAClaim(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Point()
		removeAll(v, "")
		_, err := v.Try(initCall)
		if said := fmt.Sprint(err); strings.Contains(said, "archive claim") || !strings.Contains(said, "emptied") {
			t.Errorf("it says %s", said)
		}
		v.Call(archivecall.Call{Kind: archivecall.Init, Beside: true})
		v.Point()
	})
}
