package backups_test

import (
	"errors"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

var (
	initCall  = archivecall.Call{Kind: archivecall.Init}
	checkCall = archivecall.Call{Kind: archivecall.Check}
	claimCall = archivecall.Call{Kind: archivecall.Claim}
)

// withLostMarker runs `test` once for each way to lose the archive's marker object. The archive has a restore point
// with three records.
func withLostMarker(t *testing.T, test func(v fixture.ArchiveCluster, point archive.Head, lose func())) {
	for name, lose := range map[string]func(store *vfs.Mem, marker string) error{
		"deleted":    (*vfs.Mem).Remove,
		"emptied":    func(store *vfs.Mem, marker string) error { return vfs.WriteFile(store, marker, nil) },
		"altered":    func(store *vfs.Mem, marker string) error { return store.FlipBit(marker, 20) },
		"unreadable": func(store *vfs.Mem, marker string) error { return store.Spoil(marker, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := fixture.StartArchiveCluster(t, 1)
				v.Topic("orders", 1)
				v.Produce(v.Admin, "orders", 0, 0, 3)
				marker := v.Stored(objects.Marker)[0]
				test(v, v.Point(), func() { v.Must(lose(v.Store, marker)) })
			})
		})
	}
}

func removeAll(v fixture.ArchiveCluster, suffix string) {
	for _, name := range v.Stored(suffix) {
		v.Must(v.Store.Remove(name))
	}
}

func wantRepaired(v fixture.ArchiveCluster, call archivecall.Call, want ...string) {
	v.T.Helper()
	if got := v.Call(call).Repaired; !slices.Equal(got, want) {
		v.T.Errorf("%s has put back %q, want %q", call.Kind, got, want)
	}
}

func wantBackupsToGoOn(v fixture.ArchiveCluster) {
	v.T.Helper()
	v.Produce(v.Admin, "orders", 0, 3, 6)
	v.WantRestored("orders", v.Point().Point, v.Records("orders"))
	wantRepaired(v, initCall)
}

func TestArchive_TheControllerPutsTheMarkerBack(t *testing.T) {
	withLostMarker(t, func(v fixture.ArchiveCluster, _ archive.Head, lose func()) {
		lose()
		wantFailure(v, checkCall, objects.NoMarker, "`holdfast archive init`")
		<-time.After(70 * time.Second)
		v.Call(checkCall)
		wantBackupsToGoOn(v)
	})
}

func TestArchive_InitPutsTheMarkerBackInDoubt(t *testing.T) {
	withLostMarker(t, func(v fixture.ArchiveCluster, _ archive.Head, lose func()) {
		removeAll(v, v.Point().Point+".point")
		lose()
		awaitTrouble(v, objects.NoMarker, finding.Warning)
		wantRepaired(v, initCall, "marker")
		wantBackupsToGoOn(v)
	})
}

func TestArchive_IsRestoredAndClaimedWithoutItsMarker(t *testing.T) {
	withLostMarker(t, func(v fixture.ArchiveCluster, point archive.Head, lose func()) {
		want := v.Records("orders")
		v.StopAll()
		lose()
		w := v.Another(1)
		list := w.Call(archivecall.Call{Kind: archivecall.List})
		if len(list.Points) == 0 || list.Archives[0].Cluster != point.Cluster ||
			!strings.Contains(list.Archives[0].ReadError, "archive claim") {
			v.T.Errorf("it lists %+v", list)
		}
		wantFailure(w, initCall, archivecall.Refused, "has an archive already")
		w.AwaitRestore(w.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		if got := w.Records("orders"); !slices.Equal(got, want) {
			v.T.Errorf("got %q, want %q", got, want)
		}
		wantRepaired(w, claimCall, "marker")
		wantBackupsToGoOn(w)
	})
}

func TestArchive_NoMarkerGoesIntoAnotherStore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Point()
		points := path.Dir(v.Stored(".claim")[0])
		v.Must(errors.Join(v.Store.Rename(fixture.StoreDir, "/unmounted"), v.Store.MkdirAll(points)))
		wantFailure(v, initCall, objects.NoStore, "does not have this cluster's archive")
		wantFailure(v, archivecall.Call{Kind: archivecall.Claim, Force: true}, objects.NoStore, "no claim and no point")
		v.Must(vfs.WriteFile(v.Store, points+"/1-0-0123456789ab.claim", nil)) // another cluster's claim
		wantFailure(v, initCall, archivecall.Refused, "nothing in it proves")
		<-time.After(2 * time.Minute)
		if markers := v.Stored(objects.Marker); len(markers) > 0 {
			t.Errorf("it has stored %q", markers)
		}
	})
}

func TestArchive_ALostClaimHasACure(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		v.Point()
		removeAll(v, ".claim")
		v.Point()
		wantRepaired(v, initCall, "claim")
		removeAll(v, ".claim")
		removeAll(v, ".point")
		v.Call(archivecall.Call{Kind: archivecall.Point})
		v.Await("the controller names the cure", func() bool {
			why := v.State().Watch.PointError
			return why != nil && strings.Contains(why.Text, "`holdfast archive claim`")
		})
		wantFailure(v, initCall, objects.NoStore, "`holdfast archive claim`")
		v.Call(claimCall)
		wantBackupsToGoOn(v)
	})
}

func TestArchive_OneThatCannotBeReadHidesNoOther(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Point()
		v.StopAll()
		first := v.Stored(objects.Marker)[0]
		w := v.Another(1)
		w.Call(archivecall.Call{Kind: archivecall.Init, Beside: true})
		w.Point()
		for _, content := range []string{"", `{"format":99,"id":"` + path.Base(path.Dir(first)) + `"}`} {
			v.Must(vfs.WriteFile(v.Store, first, []byte(content)))
			list := w.Call(archivecall.Call{Kind: archivecall.List})
			if len(list.Points) == 0 || len(list.Archives) != 2 || list.Archives[0].ReadError == "" {
				t.Errorf("with the marker %q it lists %+v", content, list)
			}
		}
	})
}
