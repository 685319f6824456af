package brokers_test

import (
	"errors"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

var (
	initCall  = archivecall.Call{Kind: archivecall.Init}
	checkCall = archivecall.Call{Kind: archivecall.Check}
	claimCall = archivecall.Call{Kind: archivecall.Claim}
)

// withLostMarker runs `test` once for each way to lose the archive's marker object. The archive has a restore point
// with three records.
func withLostMarker(t *testing.T, test func(v archiveRig, point archive.Head, lose func())) {
	for name, lose := range map[string]func(store *vfs.Mem, marker string) error{
		"deleted":    (*vfs.Mem).Remove,
		"emptied":    func(store *vfs.Mem, marker string) error { return vfs.WriteFile(store, marker, nil) },
		"altered":    func(store *vfs.Mem, marker string) error { return store.FlipBit(marker, 20) },
		"unreadable": func(store *vfs.Mem, marker string) error { return store.Spoil(marker, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				v := startArchiveRig(t, 1)
				v.topic("orders", 1)
				v.produce(v.admin, "orders", 0, 0, 3)
				marker := v.stored(objects.Marker)[0]
				test(v, v.point(), func() { v.must(lose(v.store, marker)) })
			})
		})
	}
}

func (v archiveRig) removeAll(suffix string) {
	for _, name := range v.stored(suffix) {
		v.must(v.store.Remove(name))
	}
}

func (v archiveRig) wantRepaired(call archivecall.Call, want ...string) {
	v.t.Helper()
	if got := v.call(call).Repaired; !slices.Equal(got, want) {
		v.t.Errorf("%s has put back %q, want %q", call.Kind, got, want)
	}
}

func (v archiveRig) wantBackupsToGoOn() {
	v.t.Helper()
	v.produce(v.admin, "orders", 0, 3, 6)
	v.wantRestored("orders", v.point().Point, v.records("orders"))
	v.wantRepaired(initCall)
}

func TestArchive_TheControllerPutsTheMarkerBack(t *testing.T) {
	withLostMarker(t, func(v archiveRig, _ archive.Head, lose func()) {
		lose()
		v.wantFailure(checkCall, objects.NoMarker, "`holdfast archive init`")
		<-time.After(70 * time.Second)
		v.call(checkCall)
		v.wantBackupsToGoOn()
	})
}

func TestArchive_InitPutsTheMarkerBackInDoubt(t *testing.T) {
	withLostMarker(t, func(v archiveRig, _ archive.Head, lose func()) {
		v.removeAll(v.point().Point + ".point")
		lose()
		v.awaitTrouble(objects.NoMarker, trouble.Warning)
		v.wantRepaired(initCall, "marker")
		v.wantBackupsToGoOn()
	})
}

func TestArchive_IsRestoredAndClaimedWithoutItsMarker(t *testing.T) {
	withLostMarker(t, func(v archiveRig, point archive.Head, lose func()) {
		want := v.records("orders")
		v.stopAll()
		lose()
		w := v.another(1)
		list := w.call(archivecall.Call{Kind: archivecall.List})
		if len(list.Points) == 0 || list.Archives[0].Cluster != point.Cluster ||
			!strings.Contains(list.Archives[0].ReadError, "archive claim") {
			v.t.Errorf("it lists %+v", list)
		}
		w.wantFailure(initCall, archivecall.Refused, "has an archive already")
		w.awaitRestore(w.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		if got := w.records("orders"); !slices.Equal(got, want) {
			v.t.Errorf("got %q, want %q", got, want)
		}
		w.wantRepaired(claimCall, "marker")
		w.wantBackupsToGoOn()
	})
}

func TestArchive_NoMarkerGoesIntoAnotherStore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.point()
		points := path.Dir(v.stored(".claim")[0])
		v.must(errors.Join(v.store.Rename(storeDir, "/unmounted"), v.store.MkdirAll(points)))
		v.wantFailure(initCall, objects.NoStore, "does not have this cluster's archive")
		v.wantFailure(archivecall.Call{Kind: archivecall.Claim, Force: true}, objects.NoStore, "no claim and no point")
		v.must(vfs.WriteFile(v.store, points+"/1-0-0123456789ab.claim", nil)) // another cluster's claim
		v.wantFailure(initCall, archivecall.Refused, "nothing in it proves")
		<-time.After(2 * time.Minute)
		if markers := v.stored(objects.Marker); len(markers) > 0 {
			t.Errorf("it has stored %q", markers)
		}
	})
}

func TestArchive_ALostClaimHasACure(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.point()
		v.removeAll(".claim")
		v.point()
		v.wantRepaired(initCall, "claim")
		v.removeAll(".claim")
		v.removeAll(".point")
		v.call(archivecall.Call{Kind: archivecall.Point})
		v.eventually("the controller names the cure", func() bool {
			why := v.state().Watch.PointError
			return why != nil && strings.Contains(why.Text, "`holdfast archive claim`")
		})
		v.wantFailure(initCall, objects.NoStore, "`holdfast archive claim`")
		v.call(claimCall)
		v.wantBackupsToGoOn()
	})
}

func TestArchive_OneThatCannotBeReadHidesNoOther(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.point()
		v.stopAll()
		first := v.stored(objects.Marker)[0]
		w := v.another(1)
		w.call(archivecall.Call{Kind: archivecall.Init, Beside: true})
		w.point()
		for _, content := range []string{"", `{"format":99,"id":"` + path.Base(path.Dir(first)) + `"}`} {
			v.must(vfs.WriteFile(v.store, first, []byte(content)))
			list := w.call(archivecall.Call{Kind: archivecall.List})
			if len(list.Points) == 0 || len(list.Archives) != 2 || list.Archives[0].ReadError == "" {
				t.Errorf("with the marker %q it lists %+v", content, list)
			}
		}
	})
}
