package brokers_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
)

// keptStore returns an object store with the archive that is saved in the testdata of a feature level. The make.sh
// in that directory shows how it was created.
func keptStore(t *testing.T, level string) *vfs.Mem {
	store := vfs.NewMem(17)
	unpackKept(t, store, "testdata/"+level+"/store.tar.gz")
	if err := store.Rename(dataDir, storeDir); err != nil {
		t.Fatal(err)
	}
	return store
}

// A data directory of feature level 17 must open with its restore points and its finished restore, and must
// continue its archive.
func TestLevel17_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newRigOnStore(t, keptStore(t, "level17"), 1)
		unpackKept(t, v.boxes[0].ground.Disk, "testdata/level17/level17.tar.gz")
		v.begin()
		wantValues(t, v.readAll("copy", 0, 6), numbers(0, 6))
		if s := v.state(); s.Points < 2 || s.Ownership != "owner" || len(s.Restores) != 1 || s.Restores[0].Phase != "restored" {
			t.Errorf("%+v", s)
		}
		manifests := v.stored(".manifest")
		v.produce(v.admin, "orders", 0, 9, 10)
		v.wantRestored("orders", v.point().Point, v.records("orders"))
		// There may be two new manifests, because the broker writes the last transaction's marker again at startup.
		added := slices.DeleteFunc(v.stored(".manifest"), func(name string) bool { return slices.Contains(manifests, name) })
		if len(added) == 0 {
			t.Error("no manifest was added")
		}
		for _, name := range added {
			const lastKept = "1000000000002-0132fa5134ce.chunk"
			if text, err := vfs.ReadFile(v.store, name, 1<<20); !strings.Contains(string(text), lastKept) {
				t.Errorf("%s does not go on from %s: %s, %v", name, lastKept, text, err)
			}
		}
	})
}

// A new cluster must be able to restore an archive of format 1.
func TestLevel17_ItsArchiveRestores(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newRigOnStore(t, keptStore(t, "level17"), 1)
		v.begin()
		v.awaitRestore(v.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		got := v.readAll("orders", 0, 6)
		if wantValues(t, got, numbers(3, 9)); got[0].Offset != 3 || v.position("billing", "orders") != 4 {
			t.Errorf("it begins at %d, and its group at %d", got[0].Offset, v.position("billing", "orders"))
		}
		if access := v.security(v.admin, v.boxes[0]); !slices.Contains(access, "user alice: mechanism 1, 8192 iterations") {
			t.Errorf("%q", access)
		}
	})
}
