package mirrors_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestStandby_FollowsTopicsAndGroups(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 3, 1)
		s.Target.CreateTopic(s.Target.Admin, "shop.taken", 1, 3)
		for _, name := range []string{"shop.orders", "shop.taken", "other"} {
			s.Topic(name, 1)
			s.Write(name, 0, 10)
			s.Source.SeekGroup("billing", name, 8)
		}
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: `shop\..*`})
		status := s.AwaitRounds()
		if listed := status.Controller.Listed; len(status.Topics) != 1 || status.Listed != 1 || listed[0].Cause != mirrorsource.NameTaken {
			t.Errorf("the standby is %+v, and lists %+v", status, listed)
		}
		s.WantPosition("billing", "shop.orders", 8)
		s.WantPosition("billing", "shop.taken", -1)

		s.Topic("shop.later", 1)
		s.Write("shop.later", 0, 2)
		s.Source.SeekGroup("billing", "shop.orders", 3)
		s.Target.Leader(s.Target.Admin, "shop.orders", 0).Kill(1)
		s.AwaitRounds()
		s.WantPosition("billing", "shop.orders", 3)
		wantEqual(s, "shop.later", 2)

		if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		s.Source.SeekGroup("billing", "shop.orders", 9)
		s.Topic("shop.last", 1)
		<-time.After(30 * time.Second)
		s.WantPosition("billing", "shop.orders", 3)
		if s.MirrorOf("shop.last").Name != "" {
			t.Error("the pattern has outlived the promotion")
		}
	})
}

// The plan names the offset. If the command is interrupted after the topics were promoted, a second run raises it.
func TestStandby_APlannedPromotionRaisesAnOffsetBelowTheStart(t *testing.T) {
	for _, wasInterrupted := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := fixture.StartSites(t, 1, 1)
			s.Topic("orders", 1)
			s.Write("orders", 0, 10)
			s.Source.SeekGroup("billing", "orders", 3)
			s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
			s.AwaitRounds()
			s.Source.MustTrim("orders", 6)
			s.AwaitRounds()
			s.AwaitProgress("orders", "follows the start", func(p mirrorcall.Progress) bool { return p.Start == 6 })
			if wasInterrupted {
				topics := []mirrorcall.PromotedTopic{{ID: s.MirrorOf("orders").ID, Ends: []kafka.Offset{10}}}
				if err := s.Promote(mirrorcall.Promotion{All: true, Topics: topics}); err != nil {
					t.Fatalf("promote the topics: %v", err)
				}
			}
			s.WantPosition("billing", "orders", 3)
			want := []cutover.Change{{Kind: resume.Raised, Topic: "orders", From: 3, To: 6}}
			if p := s.Plan(cutover.Promotion{}); len(p.Raised) != 1 || !slices.Equal(p.Raised[0].Changes, want) {
				t.Errorf("interrupted = %v: the plan raises %+v, want %v", wasInterrupted, p.Raised, want)
			}
			if err := promoteBy(cutover.Promotion{})(t.Context(), s.Link()); err != nil {
				t.Fatalf("interrupted = %v: promote: %v", wasInterrupted, err)
			}
			s.WantPosition("billing", "orders", 6)
		})
	}
}

// An application has consumed and deleted its input, and its output waits after an open transaction. The standby
// must not advance the group's offset until the output is copied.
func TestStandby_NoGroupIsAheadOfItsResults(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("input", 1)
		s.Topic("results", 1)
		s.Write("input", 0, 10)
		s.Source.SeekGroup("job", "input", 2)
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitRounds()

		other := s.Source.Producer("other", kgo.TransactionTimeout(10*time.Minute))
		other.Open("slow", "results")
		s.Write("results", 2, 10)
		s.Source.SeekGroup("job", "input", 10)
		s.Source.MustTrim("input", 10)
		<-time.After(time.Minute)
		s.WantPosition("job", "input", 2)
		status := s.Status()
		if status.Window < time.Minute || len(status.Controller.WaitsFor) != 1 || status.Controller.WaitsFor[0].Topic != "results" {
			t.Errorf("the window is %v, and the round waits for %+v", status.Window, status.Controller.WaitsFor)
		}
		brokertest.WantValues(t, s.Target.ReadAll("input", 0, 10), brokertest.Numbers(0, 10))

		other.MustEnd(kgo.TryAbort)
		s.AwaitRounds()
		s.WantPosition("job", "input", 10)
		s.AwaitProgress("input", "follows the purge", func(p mirrorcall.Progress) bool { return p.Start == 10 })
		wantEqual(s, "results", 8)
	})
}

func TestStandby_ListsAGroupThatReadsHere(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitRounds()
		c := s.Target.Client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		c.PollFetches(t.Context())
		s.Source.SeekGroup("billing", "orders", 4)
		if status := s.AwaitRounds(); status.Listed != 1 || status.Controller.Listed[0].Cause != mirrorsource.HasMembers {
			t.Errorf("the round lists %+v", status.Controller.Listed)
		}
		// An offset committed by a consumer on the standby must not outlive that consumer, because it would hide
		// the source's offset.
		if err := c.CommitUncommittedOffsets(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Close()
		s.AwaitRounds()
		s.WantPosition("billing", "orders", 4)

		s.Target.SeekGroup("billing", "orders", 10)
		s.AwaitRounds()
		s.WantPosition("billing", "orders", 4)
	})
}
