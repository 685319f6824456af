package backups_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestClaim_NeedsForceWhileTheOwnerMakesPoints(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		setForAll(v, config.ArchiveIntervalKey, "20000")
		backUpThreeChunks(v)
		w := v.Another(1)
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		v.Point()
		wantFailure(w, claimCall, archivecall.Refused, "still makes points")
		forced := w.Call(archivecall.Call{Kind: archivecall.Claim, Force: true, DryRun: true})
		if !strings.Contains(forced.OwnerWarning, "still makes points") {
			t.Errorf("a forced claim warns with %q", forced.OwnerWarning)
		}
		v.StopAll()
		<-time.After(2 * time.Minute)
		if said := w.Call(claimCall).OwnerWarning; said != "" {
			t.Errorf("after the owner has missed two points, the claim warns with %q", said)
		}
	})
}

func TestClaim_OnlyWarnsRightAfterADisaster(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		v.StopAll()
		w := v.Another(1)
		w.AwaitRestore(w.BeginRestore(fixture.RestoreOrders))
		if said := w.Call(claimCall).OwnerWarning; !strings.Contains(said, "may be running") {
			t.Errorf("the claim warns with %q", said)
		}
	})
}

func TestClaim_NeedsForceInARehearsedRecovery(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		w := fixture.NewOnStore(t, v.Store, 1)
		w.Secret, w.Brokers[0].Host = v.Secret, v.Brokers[0].Host // the copy runs on a separate network
		w.Brokers[0].RestoreDisk(v.Brokers[0].CopyDisk())
		_, err := w.Brokers[0].RecoverCopy(true)
		v.Must(err)
		w.Start()
		<-time.After(time.Minute)
		v.Point()
		wantFailure(w, claimCall, archivecall.Refused, "after this cluster was recovered")
	})
}
