package brokers_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorsource"
)

// A data directory of feature level 21 must open with its mirror link's recorded losses, omitted topics and
// failed-back topics.
func TestLevel21_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		unpackKept(t, s.here.boxes[0].ground.Disk, "testdata/level21/level21.tar.gz")
		s.there.begin()
		s.here.begin()
		s.awaitTrouble("orders", mirrorsource.OtherCluster)
		s.awaitLosses("late-0 late 3 to 3 saved", "late-0 late 4 to 4 open", "orders-0 skipped 3 to 4 open",
			"orders-0 unchecked 0 to 2 open")
		s.wantValues("orders", []string{"0", "1", "2", "5"})
		s.wantValues("late", numbers(0, 4))
		s.wantValues("returned", numbers(0, 4))
		if omitted := s.status().Omitted; len(omitted) != 1 || omitted[0].Topic != "taken" {
			t.Errorf("left out are %+v", omitted)
		}
		if s.here.admin.ProduceSync(t.Context(), &kgo.Record{Topic: "returned"}).FirstErr() == nil {
			t.Error("the topic that has gone back takes a write")
		}
	})
}
