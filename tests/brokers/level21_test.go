package brokers_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 21 must open with its mirror link's recorded losses, omitted topics and
// failed-back topics.
func TestLevel21_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Target.Unpack("testdata/level21/level21.tar.gz")
		s.Source.Start()
		s.Target.Start()
		s.AwaitProblem("orders", mirrorsource.OtherCluster)
		s.AwaitLosses("late-0 late 3 to 3 saved", "late-0 late 4 to 4 open", "orders-0 skipped 3 to 4 open",
			"orders-0 unchecked 0 to 2 open")
		s.WantValues("orders", []string{"0", "1", "2", "5"})
		s.WantValues("late", brokertest.Numbers(0, 4))
		s.WantValues("returned", brokertest.Numbers(0, 4))
		if omitted := s.Status().Omitted; len(omitted) != 1 || omitted[0].Topic != "taken" {
			t.Errorf("left out are %+v", omitted)
		}
		if s.Target.Admin.ProduceSync(t.Context(), &kgo.Record{Topic: "returned"}).FirstErr() == nil {
			t.Error("the topic that has gone back takes a write")
		}
	})
}
