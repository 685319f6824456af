package brokers_test

import (
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 15 must open with a topic that lists a group in retention.groups, and with the
// offsets that another group has missed. testdata/level15/make.sh created the directory.
func TestLevel15_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 5015, Directory: "level15"})
		c := f.Client()
		s := fixture.GapClusterOf(f, c)
		brokertest.WantValues(t, f.ReadAll("orders", 0, 3), brokertest.Numbers(3, 6))
		s.WantMissed("reports", "trim 1 to 2, skipped 3 to 5")
		if answers, err := s.Kadm.DeleteRecords(t.Context(), brokertest.OrdersOffset(5)); err != nil || answers.Error() == nil {
			t.Errorf("a trim past the named group billing: %v, %v", answers, err)
		}
	})
}
