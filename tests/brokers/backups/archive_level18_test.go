package backups_test

import (
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// testdata/level18/make-store.sh describes the contents of the object store.
func TestLevel18_ItsStoreRestoresWholeAndBackupsGoOn(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		store := vfs.NewMem(18)
		brokertest.Unpack(t, store, "testdata/level18/store.tar.gz")
		v := fixture.NewOnStore(t, store, 1)
		v.Must(store.Rename(brokertest.DataDir, fixture.StoreDir))
		v.Start()
		v.AwaitRestore(v.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		v.AwaitRestore(v.BeginRestore(archivecall.Call{Topics: []string{"gone"}}))
		brokertest.WantValues(t, v.ReadAll("gone", 0, 9), brokertest.Numbers(0, 9))
		got := v.ReadAll("orders", 0, 67)
		if brokertest.WantValues(t, got, brokertest.Numbers(3, 70)); got[0].Offset != 3 || v.Position("billing", "orders") != 40 {
			t.Errorf("it begins at %d, and its group at %d", got[0].Offset, v.Position("billing", "orders"))
		}

		adopted := v.Call(archivecall.Call{Kind: archivecall.Claim}).Points
		v.Produce(v.Admin, "orders", 0, 70, 71)
		next := v.Point().Point
		v.Await("the next point is sound", func() bool { return v.State().Reading.Verified == next })
		v.WantRestored("orders", next, v.Records("orders"))
		for _, p := range adopted {
			if notes := damageOf(v, p.Point); len(notes) > 0 || len(adopted) < 70 {
				t.Fatalf("point %s of %d: %v", p.Point, len(adopted), notes)
			}
		}
	})
}
