package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

// takeAway removes the first object with the given suffix from the store, and returns a function that puts the
// object back.
func (v archiveRig) takeAway(suffix string) (putBack func()) {
	name := v.stored(suffix)[0]
	content, err := vfs.ReadFile(v.store, name, 1<<20)
	v.must(err)
	v.must(v.store.Remove(name))
	return func() { v.must(vfs.WriteFile(v.store, name, content)) }
}

// expireOrders purges the topic "orders", and waits until its records are deleted from the object store.
func (v archiveRig) expireOrders() {
	v.setForAll(config.DeletedKeptForKey, "0")
	v.deleteTopic("orders")
	v.setForAll(config.ArchiveIntervalKey, "5000")
	v.setForAll(config.ArchiveHistoryKey, "0")
	v.eventually("the records leave the store", func() bool { return len(v.stored(".chunk")) == 0 })
	v.setForAll(config.ArchiveHistoryKey, "86400000")
	v.verifiedPoint()
}

func TestExpiry_APointThatLandsAfterItsObjectsWereDeleted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		late := v.reading().Verified
		land := v.takeAway(late + ".point")
		land()
		v.expireOrders()
		land()
		for who, x := range map[string]archiveRig{"the owner": v, "another cluster": v.another(1)} {
			points := x.listed()
			if p := points[0]; p.Point != late || archivestatus.StateText(p.Head, p.Health) != "expired" {
				t.Errorf("%s lists %s as %s", who, p.Point, archivestatus.StateText(p.Head, p.Health))
			}
			if p := points[1]; archivestatus.StateText(p.Head, p.Health) != "complete" {
				t.Errorf("%s lists the oldest kept point as %s", who, archivestatus.StateText(p.Head, p.Health))
			}
			if plan := x.call(restoreOrders).Plan; !strings.Contains(fmt.Sprint(plan.Obstacles), "has expired") || plan.Number != 0 {
				t.Errorf("%s restores it: %+v", who, plan)
			}
			if notes := x.damage(late); len(notes) != 1 || notes[0].Cause != "expired" {
				t.Errorf("%s verifies it: %+v", who, notes)
			}
		}
	})
}

func TestExpiry_UnderTheRestoreOfADrill(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			v := startArchiveRig(t, 1)
			v.backUpOrders()
			drill := v.another(1)
			drill.restoreHalf(restoreOrders)
			drill.awaitCause(objects.Missing)
			v.point()
			v.expireOrders()
			if restarts { // a restart forces the restore point to be read again
				drill.stopAll()
				drill.startAll()
			}
			drill.awaitCause("expired")
			said := fmt.Sprint(archivestatus.Findings(drill.state()))
			if !strings.Contains(said, "has expired") || !strings.Contains(said, "a later point") || strings.Contains(said, "Put the") {
				t.Errorf("health says %s", said)
			}
		})
	}
}

// awaitCause waits until the only restore reports damage with the given cause. Such damage ends the restore
// command.
func (v archiveRig) awaitCause(cause objects.Cause) {
	v.t.Helper()
	v.eventually(fmt.Sprint("the restore stops as ", cause), func() bool {
		return slices.ContainsFunc(restore.Damage(v.state().Restores[0]), func(e objects.Error) bool { return e.Cause == cause })
	})
}

func TestArchive_AnEmptiedStoreIsNotSentToAClaim(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.point()
		v.removeAll("")
		_, err := v.try(initCall)
		if said := fmt.Sprint(err); strings.Contains(said, "archive claim") || !strings.Contains(said, "emptied") {
			t.Errorf("it says %s", said)
		}
		v.call(archivecall.Call{Kind: archivecall.Init, Beside: true})
		v.point()
	})
}
