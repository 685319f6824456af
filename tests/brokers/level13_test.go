package brokers_test

import (
	"testing"

	"holdfast/tests/harness/brokertest"
)

// A data directory of feature level 13 must open with its records and with a second broker marked as demoted.
// testdata/level13/make.sh created the directory. The second broker has lost its disk, and a new disk ends a demotion.
func TestLevel13_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 2, Seed: 4913, Directory: "level13"})
		if image, _ := storedMetadata(t, f.Brokers[0].Env); image.IsDemoted(1) || !image.IsDemoted(2) {
			t.Errorf("want only broker 2 demoted:\n%s", image)
		}
		f.StartAll()
		brokertest.WantValues(t, f.ReadAll("orders", 0, 3), brokertest.Numbers(0, 3))
	})
}
