package brokers_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 17 must open with its restore points and its finished restore, and must
// continue its archive.
func TestLevel17_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewOnStore(t, fixture.SavedStore(t, "level17"), 1)
		v.Unpack("testdata/level17/level17.tar.gz")
		v.Start()
		brokertest.WantValues(t, v.ReadAll("copy", 0, 6), brokertest.Numbers(0, 6))
		if s := v.State(); s.Points < 2 || s.Ownership != "owner" || len(s.Restores) != 1 || s.Restores[0].Phase != "restored" {
			t.Errorf("%+v", s)
		}
		manifests := v.Stored(".manifest")
		v.Produce(v.Admin, "orders", 0, 9, 10)
		v.WantRestored("orders", v.Point().Point, v.Records("orders"))
		// There may be two new manifests, because the broker writes the last transaction's marker again at startup.
		added := slices.DeleteFunc(v.Stored(".manifest"), func(name string) bool { return slices.Contains(manifests, name) })
		if len(added) == 0 {
			t.Error("no manifest was added")
		}
		for _, name := range added {
			const lastKept = "1000000000002-0132fa5134ce.chunk"
			if text, err := vfs.ReadFile(v.Store, name, 1<<20); !strings.Contains(string(text), lastKept) {
				t.Errorf("%s does not go on from %s: %s, %v", name, lastKept, text, err)
			}
		}
	})
}
