package brokers_test

import (
	"strings"
	"testing"
)

// A data directory of feature level 14 must open with its records and a truncated log tail that was set aside.
// testdata/level14/make.sh created the directory.
func TestLevel14_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 5014, 1)
		f.doors = true
		b := f.boxes[0]
		unpackKept(t, b.ground.Disk, "testdata/level14/level14.tar.gz")
		f.startAll()
		defer f.stopAll()
		wantValues(t, f.readAll("orders", 0, 3), numbers(0, 3))
		if said := b.check("set aside").Reason; !strings.Contains(said, "orders-0 offsets 3 to 3") || len(b.tails()) != 1 {
			t.Errorf("health says %q of %q", said, b.tails())
		}
	})
}
