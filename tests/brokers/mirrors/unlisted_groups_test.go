package mirrors_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/listing"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestMirror_AGroupWithoutACoordinatorStopsAPromotionButNoStandby(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 3)
		s.Source.Settings = brokertest.Settings("offsets.topic.num.partitions", "3", "offsets.topic.replication.factor", "1")
		s.Source.Start()
		s.Target.Start()
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Source.SeekGroup("billing", "orders", 4)
		down, other := s.Source.Coordinator(s.Source.Admin, "billing"), "g"
		for n := 0; s.Source.Coordinator(s.Source.Admin, other) == down; n++ {
			other = fmt.Sprint("g", n)
		}
		s.Source.SeekGroup(other, "orders", 7)
		down.Kill(1)
		<-time.After(20 * time.Second)

		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: "orders"})
		status := s.AwaitRounds()
		s.WantPosition(other, "orders", 7)
		if status.Window != mirrorcall.Never || len(status.Omitted) != 1 || status.Omitted[0].Cause != mirrorsource.GroupsUnlisted {
			t.Errorf("the standby has the lag %v and omits %+v, want no lag and the unlisted groups", status.Window, status.Omitted)
		}
		_, err := s.Link().PlanPromotion(t.Context(), fixture.Planned)
		if why, is := errors.AsType[*mirrorsource.Error](err); !is || why.Cause != mirrorsource.GroupsUnlisted {
			t.Errorf("the promotion ends with %v, want a refusal for unlisted groups", err)
		}

		s.Source.Must(down.Start(t.Context()))
		<-time.After(20 * time.Second)
		s.WantPromoted(fixture.Planned)
		s.WantPosition("billing", "orders", 4)
	})
}

func TestList_OfTransactionsSaysThatACoordinatorIsMissing(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.StartTxnCluster(t, 2, "transaction.state.log.replication.factor", "1", "transaction.state.log.min.isr", "1",
			"offsets.topic.replication.factor", "1")
		f.Producer("checkout").Commit("x", "a")
		listed, err := listing.Transactions(t.Context(), f.Admin, nil, nil)
		if err != nil || listed.Doubt() != nil || len(listed.Producers) != 1 {
			t.Errorf("the list is %+v (%v), want one id and no doubt", listed, err)
		}
		f.Leader(f.Admin, "__transaction_state", 0).Kill(1)
		<-time.After(20 * time.Second)
		if listed, err := listing.Transactions(t.Context(), f.Admin, nil, nil); err != nil || listed.Missing == nil {
			t.Errorf("the list is %+v (%v), want it to be called incomplete", listed, err)
		}
	})
}
