package brokers_test

import (
	"strings"
	"testing"

	"holdfast/tests/harness/brokertest"
)

// A data directory of feature level 14 must open with its records and a truncated log tail that was set aside.
// testdata/level14/make.sh created the directory. The second broker has lost its disk.
func TestLevel14_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 2, Seed: 5014, AdminListeners: true})
		b := f.Brokers[0]
		b.Cluster.Unpack("testdata/level14/level14.tar.gz")
		f.StartAll()
		brokertest.WantValues(t, f.ReadAll("orders", 0, 3), brokertest.Numbers(0, 3))
		if said := b.Check("set aside").Reason; !strings.Contains(said, "orders-0 offsets 3 to 3") || len(b.Tails()) != 1 {
			t.Errorf("health says %q of %q", said, b.Tails())
		}
	})
}
