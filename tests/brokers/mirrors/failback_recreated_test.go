package mirrors_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestMoveBack_OffsetsInARecreatedTopicAreNoGap(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Source.SeekGroup("billing", "orders", 10)
		s.MustAdmin(kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "orders"))
		<-time.After(time.Second)
		s.Source.Admin.PurgeTopicsFromClient("orders")
		s.Topic("orders", 1)
		s.Write("orders", 0, 4)
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "orders"})
		s.AwaitRounds()
		if s.WantPromoted(fixture.Planned).NoImpliedOffsets {
			t.Error("the plan calls the source an older release")
		}
		s.WantPosition("billing", "orders", 0)
		s.Target.SeekGroup("billing", "orders", 4)
		writeKeyed(s.Target, "orders", 0, 8, 8)
		s.WantFailback(s.FailbackOf("orders"))

		source := fixture.GapClusterOf(s.Source.Cluster, s.Source.Admin)
		source.WantMissed("billing", "")
		// A consumer that has kept its position in the earlier topic still skips records.
		s.Source.SeekGroup("billing", "orders", 11)
		source.WantMissed("billing", "offsets-reused 4 to 10, skipped 4 to 10")
	})
}
