package brokers_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

func (s sites) wantPosition(group, topic string, want int64) {
	s.t.Helper()
	if got := s.here.position(group, topic); got != want {
		s.t.Fatalf("%s stands at %d in %s, want %d", group, got, topic, want)
	}
}

func TestStandby_FollowsTopicsAndGroups(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		s := startSites(t, 3, 1)
		s.here.createTopic(s.here.admin, "shop.taken", 1, 3)
		for _, name := range []string{"shop.orders", "shop.taken", "other"} {
			s.topic(name, 1)
			s.write(name, 0, 10)
			s.there.seek("billing", name, 8)
		}
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: `shop\..*`})
		status := s.awaitRounds()
		if listed := status.Controller.Listed; len(status.Topics) != 1 || status.Listed != 1 || listed[0].Cause != mirrorsource.NameTaken {
			t.Errorf("the standby is %+v, and lists %+v", status, listed)
		}
		s.wantPosition("billing", "shop.orders", 8)
		s.wantPosition("billing", "shop.taken", -1)

		s.topic("shop.later", 1)
		s.write("shop.later", 0, 2)
		s.there.seek("billing", "shop.orders", 3)
		s.here.leader(s.here.admin, "shop.orders", 0).kill(1)
		s.awaitRounds()
		s.wantPosition("billing", "shop.orders", 3)
		s.wantEqual("shop.later", 2)

		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		s.there.seek("billing", "shop.orders", 9)
		s.topic("shop.last", 1)
		<-time.After(30 * time.Second)
		s.wantPosition("billing", "shop.orders", 3)
		if s.mirrorOf("shop.last").Name != "" {
			t.Error("the pattern has outlived the promotion")
		}
	})
}

// An application has consumed and deleted its input, and its output waits after an open transaction. The standby
// must not advance the group's offset until the output is copied.
func TestStandby_NoGroupIsAheadOfItsResults(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("input", 1)
		s.topic("results", 1)
		s.write("input", 0, 10)
		s.there.seek("job", "input", 2)
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitRounds()

		other := s.there.producer("other", kgo.TransactionTimeout(10*time.Minute))
		other.open("slow", "results")
		s.write("results", 2, 10)
		s.there.seek("job", "input", 10)
		s.there.mustTrim("input", 10)
		<-time.After(time.Minute)
		s.wantPosition("job", "input", 2)
		status := s.status()
		if status.Window < time.Minute || len(status.Controller.WaitsFor) != 1 || status.Controller.WaitsFor[0].Topic != "results" {
			t.Errorf("the window is %v, and the round waits for %+v", status.Window, status.Controller.WaitsFor)
		}
		wantValues(t, s.here.readAll("input", 0, 10), numbers(0, 10))

		other.mustEnd(kgo.TryAbort)
		s.awaitRounds()
		s.wantPosition("job", "input", 10)
		s.await("input", "follows the purge", func(p mirrorcall.Progress) bool { return p.Start == 10 })
		s.wantEqual("results", 8)
	})
}

func TestStandby_ListsAGroupThatReadsHere(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 10)
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitRounds()
		c := s.here.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		c.PollFetches(t.Context())
		s.there.seek("billing", "orders", 4)
		if status := s.awaitRounds(); status.Listed != 1 || status.Controller.Listed[0].Cause != mirrorsource.HasMembers {
			t.Errorf("the round lists %+v", status.Controller.Listed)
		}
		// An offset committed by a consumer on the standby must not outlive that consumer, because it would hide
		// the source's offset.
		if err := c.CommitUncommittedOffsets(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Close()
		s.awaitRounds()
		s.wantPosition("billing", "orders", 4)

		s.here.seek("billing", "orders", 10)
		s.awaitRounds()
		s.wantPosition("billing", "orders", 4)
	})
}
