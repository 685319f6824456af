package brokers_test

import (
	"slices"
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
)

// keptStore is the archive of a level. make.sh beside it tells how it was made.
func keptStore(t *testing.T, level string) *vfs.Mem {
	store := vfs.NewMem(17)
	unpackKept(t, store, "testdata/"+level+"/store.tar.gz")
	if err := store.Rename(dataDir, storeDir); err != nil {
		t.Fatal(err)
	}
	return store
}

// TestLevel17_Opens: a directory of feature level 17 opens with its points and its restore, and goes on with its archive.
func TestLevel17_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := mounting(t, keptStore(t, "level17"), 1)
		unpackKept(t, v.boxes[0].ground.Disk, "testdata/level17/level17.tar.gz")
		v.begin()
		wantValues(t, v.readAll("copy", 0, 6), numbers(0, 6))
		if s := v.state(); s.Points < 2 || s.Ownership != "owner" || len(s.Restores) != 1 || s.Restores[0].Phase != "restored" {
			t.Errorf("%+v", s)
		}
		chunks := v.stored(".chunk")
		v.produce(v.admin, "orders", 0, 9, 10)
		v.wantRestored("orders", v.point().Point, v.records("orders"))
		if now := v.stored(".chunk"); len(now) != len(chunks)+1 {
			t.Errorf("%q have become %q", chunks, now)
		}
	})
}

// TestLevel17_ItsArchiveRestores: a new cluster restores an archive of format 1.
func TestLevel17_ItsArchiveRestores(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := mounting(t, keptStore(t, "level17"), 1)
		v.begin()
		v.awaitRestore(v.beginRestore(archivecall.Call{Restore: archivecall.Wish{All: true}}))
		got := v.readAll("orders", 0, 6)
		if wantValues(t, got, numbers(3, 9)); got[0].Offset != 3 || v.position("billing", "orders") != 4 {
			t.Errorf("it begins at %d, and its group at %d", got[0].Offset, v.position("billing", "orders"))
		}
		if access := v.security(v.admin, v.boxes[0]); !slices.Contains(access, "user alice: mechanism 1, 8192 iterations") {
			t.Errorf("%q", access)
		}
	})
}
