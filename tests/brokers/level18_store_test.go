package brokers_test

import (
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
)

// testdata/level18/make-store.sh describes the contents of the object store.
func TestLevel18_ItsStoreRestoresWholeAndBackupsGoOn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		store := vfs.NewMem(18)
		unpackKept(t, store, "testdata/level18/store.tar.gz")
		v := newRigOnStore(t, store, 1)
		v.must(store.Rename(dataDir, storeDir))
		v.begin()
		v.awaitRestore(v.beginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		v.awaitRestore(v.beginRestore(archivecall.Call{Topics: []string{"gone"}}))
		wantValues(t, v.readAll("gone", 0, 9), numbers(0, 9))
		got := v.readAll("orders", 0, 67)
		if wantValues(t, got, numbers(3, 70)); got[0].Offset != 3 || v.position("billing", "orders") != 40 {
			t.Errorf("it begins at %d, and its group at %d", got[0].Offset, v.position("billing", "orders"))
		}

		adopted := v.call(archivecall.Call{Kind: archivecall.Claim}).Points
		v.produce(v.admin, "orders", 0, 70, 71)
		next := v.point().Point
		v.eventually("the next point is sound", func() bool { return v.state().Reading.Verified == next })
		v.wantRestored("orders", next, v.records("orders"))
		for _, p := range adopted {
			if notes := v.damage(p.Point); len(notes) > 0 || len(adopted) < 70 {
				t.Fatalf("point %s of %d: %v", p.Point, len(adopted), notes)
			}
		}
	})
}
