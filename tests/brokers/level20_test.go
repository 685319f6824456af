package brokers_test

import (
	"strings"
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 20 must open with the verification results of its restore points, and must
// continue its archive.
func TestLevel20_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewOnStore(t, fixture.SavedStore(t, "level20"), 1)
		v.Unpack("testdata/level20/level20.tar.gz")
		v.Start()
		brokertest.WantValues(t, v.ReadAll("orders", 0, 9), brokertest.Numbers(0, 9))
		if r := v.ReadBack(); !strings.Contains(v.Verdicts(), "sdds") || r.DamageCount != 1 || r.Damage[0].Topic != "orders" {
			t.Errorf("the points are %s: %+v", v.Verdicts(), r)
		}
		chunks := v.Stored(".chunk")
		v.Produce(v.Admin, "orders", 0, 9, 10)
		point := v.VerifiedPoint()
		if added := v.Added(".chunk", chunks); len(added) != 1 {
			t.Errorf("new are %q", added)
		}
		v.WantRestored("orders", point, v.Records("orders"))
	})
}
