package brokers_test

import (
	"testing"

	"holdfast/tests/harness/brokertest"
)

// A data directory of feature level 13 must open with its records and with a second broker marked as demoted.
// testdata/level13/make.sh created the directory.
func TestLevel13_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 4913, Directory: "level13"})
		c := f.Client()
		brokertest.WantValues(t, f.ReadAll("orders", 0, 3), brokertest.Numbers(0, 3))
		if members := brokertest.StatusOf(t, c, 1).Members; len(members) != 2 || members[0].Demoted || !members[1].Demoted {
			t.Errorf("members %+v", members)
		}
	})
}
