package backups_test

import (
	"slices"
	"testing"

	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A new cluster must be able to restore an archive of format 1.
func TestLevel17_ItsArchiveRestores(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewOnStore(t, fixture.SavedStore(t, "level17"), 1)
		v.Start()
		v.AwaitRestore(v.BeginRestore(archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}))
		got := v.ReadAll("orders", 0, 6)
		if brokertest.WantValues(t, got, brokertest.Numbers(3, 9)); got[0].Offset != 3 || v.Position("billing", "orders") != 4 {
			t.Errorf("it begins at %d, and its group at %d", got[0].Offset, v.Position("billing", "orders"))
		}
		if access := v.Security(v.Admin, v.Brokers[0]); !slices.Contains(access, "user alice: mechanism 1, 8192 iterations") {
			t.Errorf("%q", access)
		}
	})
}
