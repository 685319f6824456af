package brokers_test

import (
	"strings"
	"testing"
)

// A data directory of feature level 20 must open with the verification results of its restore points, and must
// continue its archive.
func TestLevel20_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newRigOnStore(t, keptStore(t, "level20"), 1)
		unpackKept(t, v.boxes[0].ground.Disk, "testdata/level20/level20.tar.gz")
		v.begin()
		wantValues(t, v.readAll("orders", 0, 9), numbers(0, 9))
		if r := v.reading(); !strings.Contains(v.verdicts(), "sdds") || r.DamageCount != 1 || r.Damage[0].Topic != "orders" {
			t.Errorf("the points are %s: %+v", v.verdicts(), r)
		}
		chunks := v.stored(".chunk")
		v.produce(v.admin, "orders", 0, 9, 10)
		point := v.verifiedPoint()
		if added := v.added(".chunk", chunks); len(added) != 1 {
			t.Errorf("new are %q", added)
		}
		v.wantRestored("orders", point, v.records("orders"))
	})
}
