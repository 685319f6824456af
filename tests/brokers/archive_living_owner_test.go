package brokers_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
)

func TestClaim_NeedsForceWhileTheOwnerMakesPoints(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.setForAll(config.ArchiveIntervalKey, "20000")
		v.backUpThreeChunks()
		w := v.another(1)
		w.awaitRestore(w.beginRestore(restoreOrders))
		v.point()
		w.wantFailure(claimCall, archivecall.Refused, "still makes points")
		forced := w.call(archivecall.Call{Kind: archivecall.Claim, Force: true, DryRun: true})
		if !strings.Contains(forced.OwnerWarning, "still makes points") {
			t.Errorf("a forced claim warns with %q", forced.OwnerWarning)
		}
		v.stopAll()
		<-time.After(2 * time.Minute)
		if said := w.call(claimCall).OwnerWarning; said != "" {
			t.Errorf("after the owner has missed two points, the claim warns with %q", said)
		}
	})
}

func TestClaim_OnlyWarnsRightAfterADisaster(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		v.stopAll()
		w := v.another(1)
		w.awaitRestore(w.beginRestore(restoreOrders))
		if said := w.call(claimCall).OwnerWarning; !strings.Contains(said, "may be running") {
			t.Errorf("the claim warns with %q", said)
		}
	})
}

func TestClaim_NeedsForceInARehearsedRecovery(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		w := newRigOnStore(t, v.store, 1)
		w.secret, w.boxes[0].host = v.secret, v.boxes[0].host // the copy runs on a separate network
		w.boxes[0].restore(v.boxes[0].copyDisk())
		_, err := w.boxes[0].foundCopy(true)
		v.must(err)
		w.begin()
		<-time.After(time.Minute)
		v.point()
		w.wantFailure(claimCall, archivecall.Refused, "after this cluster was recovered")
	})
}
