package brokers_test

import (
	"testing"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 16 must open with a standby link, a copied group offset, and a mirror that was
// promoted by force. testdata/level16/make.sh created the directory.
func TestLevel16_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Target.Unpack("testdata/level16/level16.tar.gz")
		s.Source.Start()
		s.Target.Start()
		s.AwaitProblem("orders", mirrorsource.OtherCluster)
		if got := s.Target.ReadAll("orders", 0, 3); got[0].Offset != 3 || s.Status().Pattern != "orders" {
			t.Errorf("the standby is %+v, and its first record %+v", s.Status(), got[0])
		}
		s.WantPosition("billing", "orders", 4)

		s.Target.Produce(s.Target.Admin, "moved", 0, 6, 7)
		got := s.Target.ReadAll("moved", 0, 7)
		if brokertest.WantValues(t, got, brokertest.Numbers(0, 7)); got[6].Offset != 106 {
			t.Errorf("the first record after the promotion has offset %d", got[6].Offset)
		}
	})
}
