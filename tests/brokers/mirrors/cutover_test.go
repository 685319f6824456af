package mirrors_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// wantRefused executes the plan, and checks that it fails with an obstacle of the given cause and promotes no
// mirror.
func wantRefused(s fixture.Sites, p *cutover.PromotionPlan, cause mirrorsource.Cause) {
	s.T.Helper()
	s.Execute(fixture.Planned, p)
	if !slices.ContainsFunc(p.Obstacles, func(o cutover.Obstacle) bool { return o.Cause == cause }) ||
		slices.ContainsFunc(s.Status().Topics, func(t mirrorcall.Topic) bool { return !t.IsCopying() }) {
		s.T.Fatalf("want a refusal for %q, and no promoted topic: %v", cause, p.Obstacles)
	}
}

// wantNextOffset writes one record and checks its offset. It tries only once, because clients do not retry a write
// that a mirror has refused.
func wantNextOffset(s fixture.Sites, topic string, want int64) {
	s.T.Helper()
	r := &kgo.Record{Topic: topic, Key: []byte("new")}
	if err := s.Target.Admin.ProduceSync(s.T.Context(), r).FirstErr(); err != nil || r.Offset != want {
		s.T.Fatalf("a write got offset %d, want %d: %v", r.Offset, want, err)
	}
}

func moveGroup(s fixture.Sites, name string) cutover.GroupMigration {
	s.T.Helper()
	moves, err := s.Link().PlanGroups(s.T.Context(), []string{name})
	if err == nil {
		moves, err = s.Link().MigrateGroups(s.T.Context(), moves)
	}
	if err != nil {
		s.T.Fatal(err)
	}
	return moves[0]
}

// joinGroup returns a consumer that has joined the group and commits nothing. Closing the client leaves the group.
func joinGroup(f *fixture.TxnCluster, group, topic string) *kgo.Client {
	c := f.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	polling.Within(time.Minute).Until(f.T, "a member joins "+group, func() bool {
		_, generation := c.GroupMetadata()
		return generation > 0
	})
	return c
}

// startOrders starts a source cluster with ten records in "orders", of which the group "billing" has consumed four,
// and a cluster of `here` brokers that mirrors the topic.
func startOrders(t *testing.T, here int) fixture.Sites {
	s := fixture.StartSites(t, here, 1)
	s.Topic("orders", 1)
	s.Write("orders", 0, 10)
	s.Source.SeekGroup("billing", "orders", 4)
	s.Mirror("orders")
	return s
}

func TestCutover_RefusesASourceThatIsNotAtRest(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 3)
		written := make(chan struct{})
		time.AfterFunc(4*time.Second, func() {
			s.Write("orders", 10, 11)
			close(written)
		})
		wantRefused(s, s.Plan(fixture.Planned), cutover.Written)
		<-written

		member := joinGroup(s.Source, "billing", "orders")
		wantRefused(s, s.Plan(fixture.Planned), cutover.Consumed)
		member.Close()

		member = joinGroup(s.Target, "billing", "orders")
		wantRefused(s, s.Plan(fixture.Planned), cutover.NotMigrated)
		member.Close()

		p := s.Plan(fixture.Planned) // a write arrives between the plan and its execution
		s.Write("orders", 11, 12)
		wantRefused(s, p, cutover.Written)
		p = s.Plan(fixture.Planned)
		s.Source.SeekGroup("billing", "orders", 5)
		wantRefused(s, p, cutover.Consumed)
		s.WantPosition("billing", "orders", -1)

		open := s.Source.Producer("shop", kgo.TransactionTimeout(10*time.Minute))
		open.Open("late", "orders")
		wantRefused(s, s.Plan(fixture.Planned), mirrorstatus.OpenTransaction)
		open.MustEnd(kgo.TryAbort)
		wantEqual(s, "orders", 12)

		s.WantPromoted(fixture.Planned)
		wantNextOffset(s, "orders", 14)
		s.WantPosition("billing", "orders", 5)
		if c := s.Verify()[0]; c.Records != 12 || c.Differences > 0 || c.Unfinished != nil {
			t.Errorf("after the promotion: %+v", c)
		}
	})
}

func TestCutover_WaitsForPartitionsSettingsAndRoom(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.AwaitEnd("orders", 10)
		disk := s.Target.Brokers[0].Env.Disk
		free, total, err := disk.Space(brokertest.DataDir)
		if err != nil {
			t.Fatal(err)
		}
		disk.SetCapacity(total - free + 1<<20)
		<-time.After(30 * time.Second)
		s.Write("orders", 10, 12)
		if p, err := s.Link().PlanCopy(t.Context(), cutover.CreateRequest{}); err != nil || !p.Room.IsShort() {
			t.Errorf("on a full disk: %+v, %v", p.Room, err)
		}
		wantRefused(s, s.Plan(fixture.Planned), mirrorsource.Refused)
		disk.SetCapacity(total)
		s.AwaitEnd("orders", 12)

		there := kadm.NewClient(s.Source.Admin)
		_, grown := there.UpdatePartitions(t.Context(), 2, "orders")
		_, altered := there.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, "orders")
		if err := errors.Join(grown, altered); err != nil {
			t.Fatal(err)
		}
		s.WantPromoted(cutover.Promotion{})
		if got := s.MirrorOf("orders"); !slices.Equal(got.Ends, []kafka.Offset{12, 0}) || got.Settings["retention.ms"] != "-1" {
			t.Errorf("%+v", got)
		}
	})
}

func TestCutover_MovesAGroupOnceAndNeverBack(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		for _, f := range []*fixture.TxnCluster{s.Source, s.Target} {
			member := joinGroup(f, "billing", "orders")
			if m := moveGroup(s, "billing"); m.Error == nil || m.Error.Cause != mirrorsource.HasMembers {
				t.Errorf("with a member: %+v", m)
			}
			member.Close()
		}
		if m := moveGroup(s, "nobody"); m.Error == nil {
			t.Errorf("a group that the source does not have: %+v", m)
		}
		s.Write("orders", 10, 12)
		s.Source.SeekGroup("billing", "orders", 500)
		moveGroup(s, "billing")
		s.WantPosition("billing", "orders", 12)

		s.Write("orders", 12, 20)
		s.Source.SeekGroup("billing", "orders", 12)
		s.Target.SeekGroup("billing", "orders", 15)
		if m := moveGroup(s, "billing"); m.Raised > 0 || len(m.Higher) != 1 {
			t.Errorf("a group that has read on: %+v", m)
		}
		defer joinGroup(s.Target, "billing", "orders").Close()
		s.WantPromoted(fixture.Planned)
		s.WantPosition("billing", "orders", 15)
	})
}

// The mirroring cluster is down while the source deletes a key and removes the tombstone. Promotion must be
// refused, because the deleted key would come back for good.
func TestCutover_RefusesACopyThatHasMissedATombstone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("prices", 1, "cleanup.policy", "compact", "delete.retention.ms", "1000", "segment.ms", "1000",
			"max.compaction.lag.ms", "1000", "min.cleanable.dirty.ratio", "0")
		put := func(key string, value []byte) {
			r := &kgo.Record{Topic: "prices", Key: []byte(key), Value: value}
			if err := s.Source.Admin.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		put("stays", []byte("1"))
		put("goes", []byte("1"))
		s.Mirror("prices")
		s.AwaitEnd("prices", 2)
		verified := time.Now()
		s.Target.StopAll()
		put("goes", nil)
		polling.Within(10*time.Minute).Until(s.T, "the tombstone is removed", func() bool {
			put("other", []byte("1"))
			return !slices.ContainsFunc(s.Source.Records("prices"), func(r string) bool { return r[:6] == "2 goes" })
		})
		s.Target.StartAll()
		want := []cutover.Difference{{Offset: 1, Kind: cutover.DeletedKey}}
		if c := s.Verify()[0]; !slices.Equal(c.First, want) || c.Keys != 2 {
			t.Errorf("%+v", c)
		}
		acceptAll(s)
		wantRefused(s, s.Plan(cutover.Promotion{VerifiedAt: verified}), cutover.Differs)

		if _, err := kadm.NewClient(s.Target.Admin).DeleteTopic(t.Context(), "prices"); err != nil {
			t.Fatal(err)
		}
		s.Mirror("prices")
		s.WantPromoted(fixture.Planned)
	})
}

func TestCutover_KeepsADivergedCopyOnlyByForce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		b := s.Source.Brokers[0]
		older := b.CopyDisk()
		s.Write("orders", 10, 12)
		s.AwaitEnd("orders", 12)
		s.Target.StopAll()
		b.Kill(1)
		b.RestoreDisk(older)
		s.Source.StartAll()
		s.Write("orders", 100, 105)
		s.Target.StartAll()
		s.AwaitProblem("orders", mirrorsource.Diverged)
		if c := s.Verify()[0]; c.Records != 10 || c.Differences != 2 || c.First[0].Offset != 10 {
			t.Errorf("%+v", c)
		}
		wantRefused(s, s.Plan(fixture.Planned), mirrorsource.Diverged)
		if p := s.WantPromoted(cutover.Promotion{Force: true, Skip: 20}); len(p.Missing) != 1 ||
			p.Missing[0].Cause != mirrorsource.Diverged {
			t.Errorf("missing: %v", p.Missing)
		}
		wantNextOffset(s, "orders", 32)
	})
}

func TestCutover_RefusesAnotherCluster(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.AwaitEnd("orders", 10)
		b := s.Source.Brokers[0]
		b.Kill(1)
		b.Env = s.Target.World.Host(b.Host, 77)
		s.Source.StartAll()
		s.AwaitProblem("orders", mirrorsource.OtherCluster)
		_, copied := s.Link().PlanCopy(t.Context(), cutover.CreateRequest{})
		_, verified := s.Link().Verify(t.Context(), cutover.TopicSelector{})
		_, moved := s.Link().PlanGroups(t.Context(), []string{"billing"})
		_, promoted := s.Link().PlanPromotion(t.Context(), fixture.Planned)
		for i, err := range []error{copied, verified, moved, promoted} {
			if err == nil || mirrorsource.ErrorOf(err).Cause != mirrorsource.OtherCluster {
				t.Errorf("command %d: %v", i, err)
			}
		}
	})
}

// Each run of the promotion is interrupted later than the previous run, by a fraction of a request's duration.
func TestCutover_GoesOnAfterAnInterruptionAtAnyStep(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 3)
		s.AwaitEnd("orders", 10)
		for _, b := range s.Target.Brokers {
			b.SlowDisk(20 * time.Millisecond)
		}
		afterEntry := 0
		for limit := time.Millisecond; ; limit += 10 * time.Millisecond {
			p := s.Plan(cutover.Promotion{})
			if len(p.Before) > 0 {
				afterEntry++
				s.WantPosition("billing", "orders", 4)
			}
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			err := s.Link().Promote(ctx, cutover.Promotion{}, p)
			cancel()
			if err == nil && p.Open {
				break
			}
			if <-time.After(time.Second); limit > 10*time.Second {
				t.Fatal(err, p.Obstacles)
			}
		}
		if afterEntry == 0 {
			t.Error("no run was cut off behind the entry")
		}
		wantNextOffset(s, "orders", 10)
	})
}

func TestCutover_SucceedsOnlyWhenTheLeadersTakeWrites(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 3, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Call(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"orders"}, Replicas: 1})
		s.AwaitEnd("orders", 10)
		s.Target.Leader(s.Target.Admin, "orders", 0).Kill(1)
		<-time.After(10 * time.Second)
		p := s.Plan(fixture.Forced)
		hurried := s.Link()
		hurried.Wait = 5 * time.Second
		if err := hurried.Promote(t.Context(), fixture.Forced, p); err == nil || !p.Promoted || p.Open {
			t.Fatalf("without a leader: %+v, %v", p, err)
		}
		s.Target.StartAll()
		s.WantPromoted(fixture.Forced)
		s.Target.Producer("shop").Commit("first", "orders")
	})
}

func TestCutover_APlannedChangeOfSiteLosesNothing(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Target.CreateTopic(s.Target.Admin, "taken", 1, 1)
		s.Topic("taken", 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Source.SeekGroup("billing", "orders", 8)
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitRounds()
		wantRefused(s, s.Plan(fixture.Planned), mirrorsource.NameTaken)
		if m := moveGroup(s, "billing"); m.Error == nil || m.Error.Cause != mirrorsource.Refused {
			t.Errorf("a group of a standby: %+v", m)
		}
		if _, err := kadm.NewClient(s.Target.Admin).DeleteTopic(t.Context(), "taken"); err != nil {
			t.Fatal(err)
		}
		s.AwaitRounds()

		s.Topic("newest", 1)
		s.Write("newest", 0, 3)
		s.Source.SeekGroup("billing", "orders", 2)
		s.WantPromoted(cutover.Promotion{})
		s.WantPosition("billing", "orders", 2)
		wantNextOffset(s, "newest", 3)
		if status := s.Status(); status.Pattern != "" || s.MirrorOf("orders").HeldUntil != 0 {
			t.Errorf("%+v", status)
		}
	})
}

// The first promotion is interrupted right after its metadata entry is written, and the source does not respond.
// The repeated promotion must still raise committed offsets to the log start offset.
func TestCutover_AFailOverRaisesOffsetsAlsoWhenItIsRepeated(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Write("orders", 0, 10)
		s.Source.SeekGroup("slow", "orders", 2)
		s.Source.SeekGroup("quick", "orders", 8)
		s.Source.MustTrim("orders", 6)
		s.Call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.AwaitProgress("orders", "follows the start", func(p mirrorcall.Progress) bool { return p.Start == 6 })
		s.Source.StopAll()
		mute, err := s.Source.Brokers[0].Env.Net.Listen(s.Source.Brokers[0].Address())
		if err != nil {
			t.Fatal(err)
		}
		defer mute.Close()
		if r, err := s.Link().Check(t.Context(), cutover.TopicSelector{}); err != nil || r.Count(finding.Problem) != 1 {
			t.Errorf("the check of a silent source: %+v, %v", r, err)
		}
		if _, err := s.Link().PlanPromotion(t.Context(), fixture.Planned); err == nil ||
			mirrorsource.ErrorOf(err).Cause != mirrorsource.Unreachable {
			t.Errorf("without force: %v", err)
		}
		if p := s.Plan(fixture.Forced); p.Window < 10*time.Second {
			t.Errorf("the window is %s", p.Window)
		}
		if err := s.Promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		s.WantPosition("slow", "orders", 2)
		if p := s.WantPromoted(fixture.Forced); !slices.Equal(p.Held, []string{"orders"}) {
			t.Errorf("held: %v", p.Held)
		}
		s.WantPosition("slow", "orders", 6)
		s.WantPosition("quick", "orders", 8)
	})
}
