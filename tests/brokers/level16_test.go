package brokers_test

import (
	"testing"

	"holdfast/internal/copying/mirrorsource"
)

// A data directory of feature level 16 must open with a standby link, a copied group offset, and a mirror that was
// promoted by force. testdata/level16/make.sh created the directory.
func TestLevel16_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		unpackKept(t, s.here.boxes[0].ground.Disk, "testdata/level16/level16.tar.gz")
		s.there.begin()
		s.here.begin()
		s.awaitTrouble("orders", mirrorsource.OtherCluster)
		if got := s.here.readAll("orders", 0, 3); got[0].Offset != 3 || s.status().Pattern != "orders" {
			t.Errorf("the standby is %+v, and its first record %+v", s.status(), got[0])
		}
		s.wantPosition("billing", "orders", 4)

		s.here.produce(s.here.admin, "moved", 0, 6, 7)
		got := s.here.readAll("moved", 0, 7)
		if wantValues(t, got, numbers(0, 7)); got[6].Offset != 106 {
			t.Errorf("the first record after the promotion has offset %d", got[6].Offset)
		}
	})
}
