package brokers_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/mirrorstatus"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

var planned, forced = cutover.Promotion{Idle: 5 * time.Second}, cutover.Promotion{Force: true}

// link returns the cutover.Link that the mirror commands operate on.
func (s sites) link() cutover.Link {
	conn := &ops.Conn{Client: s.here.admin, Clock: clock.Real{}, Config: new(ops.DefaultClient())}
	return cutover.Link{Conn: conn, Name: linkName, Wait: 2 * time.Minute}
}

func (s sites) plan(r cutover.Promotion) *cutover.PromotionPlan {
	s.t.Helper()
	p, err := s.link().PlanPromotion(s.t.Context(), r)
	if err != nil {
		s.t.Fatal(err)
	}
	return &p
}

func (s sites) carryOut(r cutover.Promotion, p *cutover.PromotionPlan) *cutover.PromotionPlan {
	s.t.Helper()
	if err := s.link().Promote(s.t.Context(), r, p); err != nil {
		s.t.Fatal(err)
	}
	return p
}

func (s sites) wantPromoted(r cutover.Promotion) *cutover.PromotionPlan {
	s.t.Helper()
	p := s.carryOut(r, s.plan(r))
	if !p.Open {
		s.t.Fatalf("not promoted: %v", p.Obstacles)
	}
	return p
}

// wantRefused executes the plan, and checks that it fails with an obstacle of the given cause and promotes no
// mirror.
func (s sites) wantRefused(p *cutover.PromotionPlan, cause mirrorsource.Cause) {
	s.t.Helper()
	s.carryOut(planned, p)
	if !slices.ContainsFunc(p.Obstacles, func(o cutover.Obstacle) bool { return o.Cause == cause }) ||
		slices.ContainsFunc(s.status().Topics, func(t mirrorcall.Topic) bool { return !t.IsCopying() }) {
		s.t.Fatalf("want a refusal for %q, and no promoted topic: %v", cause, p.Obstacles)
	}
}

// wantNextOffset writes one record and checks its offset. It tries only once, because clients do not retry a write
// that a mirror has refused.
func (s sites) wantNextOffset(topic string, want int64) {
	s.t.Helper()
	r := &kgo.Record{Topic: topic, Key: []byte("new")}
	if err := s.here.admin.ProduceSync(s.t.Context(), r).FirstErr(); err != nil || r.Offset != want {
		s.t.Fatalf("a write got offset %d, want %d: %v", r.Offset, want, err)
	}
}

func (s sites) verify() []cutover.Comparison {
	s.t.Helper()
	v, err := s.link().Verify(s.t.Context(), cutover.TopicSelector{})
	if err != nil {
		s.t.Fatal(err)
	}
	return v.Partitions
}

func (s sites) moveGroup(name string) cutover.GroupMigration {
	s.t.Helper()
	moves, err := s.link().PlanGroups(s.t.Context(), []string{name})
	if err == nil {
		moves, err = s.link().MigrateGroups(s.t.Context(), moves)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return moves[0]
}

// member returns a consumer that has joined the group and commits nothing. Closing the client leaves the group.
func (f *txnFlock) member(group, topic string) *kgo.Client {
	c := f.client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	f.within(time.Minute, "a member joins "+group, func() bool {
		_, generation := c.GroupMetadata()
		return generation > 0
	})
	return c
}

// startOrders starts a source cluster with ten records in "orders", of which the group "billing" has consumed four,
// and a cluster of `here` brokers that mirrors the topic.
func startOrders(t *testing.T, here int) sites {
	s := startSites(t, here, 1)
	s.topic("orders", 1)
	s.write("orders", 0, 10)
	s.there.seek("billing", "orders", 4)
	s.mirror("orders")
	return s
}

func TestCutover_RefusesASourceThatIsNotAtRest(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 3)
		written := make(chan struct{})
		time.AfterFunc(4*time.Second, func() {
			s.write("orders", 10, 11)
			close(written)
		})
		s.wantRefused(s.plan(planned), cutover.Written)
		<-written

		member := s.there.member("billing", "orders")
		s.wantRefused(s.plan(planned), cutover.Consumed)
		member.Close()

		member = s.here.member("billing", "orders")
		s.wantRefused(s.plan(planned), cutover.NotMigrated)
		member.Close()

		p := s.plan(planned) // a write arrives between the plan and its execution
		s.write("orders", 11, 12)
		s.wantRefused(p, cutover.Written)
		p = s.plan(planned)
		s.there.seek("billing", "orders", 5)
		s.wantRefused(p, cutover.Consumed)
		s.wantPosition("billing", "orders", -1)

		open := s.there.producer("shop", kgo.TransactionTimeout(10*time.Minute))
		open.open("late", "orders")
		s.wantRefused(s.plan(planned), mirrorstatus.OpenTransaction)
		open.mustEnd(kgo.TryAbort)
		s.wantEqual("orders", 12)

		s.wantPromoted(planned)
		s.wantNextOffset("orders", 14)
		s.wantPosition("billing", "orders", 5)
		if c := s.verify()[0]; c.Records != 12 || c.Differences > 0 || c.Unfinished != nil {
			t.Errorf("after the promotion: %+v", c)
		}
	})
}

func TestCutover_WaitsForPartitionsSettingsAndRoom(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.awaitEnd("orders", 10)
		disk := s.here.boxes[0].ground.Disk
		free, total, err := disk.Space(dataDir)
		if err != nil {
			t.Fatal(err)
		}
		disk.SetCapacity(total - free + 1<<20)
		<-time.After(30 * time.Second)
		s.write("orders", 10, 12)
		if p, err := s.link().PlanCopy(t.Context(), cutover.CreateRequest{}); err != nil || !p.Room.IsShort() {
			t.Errorf("on a full disk: %+v, %v", p.Room, err)
		}
		s.wantRefused(s.plan(planned), mirrorsource.Refused)
		disk.SetCapacity(total)
		s.awaitEnd("orders", 12)

		there := kadm.NewClient(s.there.admin)
		_, grown := there.UpdatePartitions(t.Context(), 2, "orders")
		_, altered := there.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, "orders")
		if err := errors.Join(grown, altered); err != nil {
			t.Fatal(err)
		}
		s.wantPromoted(cutover.Promotion{})
		if got := s.mirrorOf("orders"); !slices.Equal(got.Ends, []kafka.Offset{12, 0}) || got.Settings["retention.ms"] != "-1" {
			t.Errorf("%+v", got)
		}
	})
}

func TestCutover_MovesAGroupOnceAndNeverBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		for _, f := range []*txnFlock{s.there, s.here} {
			member := f.member("billing", "orders")
			if m := s.moveGroup("billing"); m.Error == nil || m.Error.Cause != mirrorsource.HasMembers {
				t.Errorf("with a member: %+v", m)
			}
			member.Close()
		}
		if m := s.moveGroup("nobody"); m.Error == nil {
			t.Errorf("a group that the source does not have: %+v", m)
		}
		s.write("orders", 10, 12)
		s.there.seek("billing", "orders", 500)
		s.moveGroup("billing")
		s.wantPosition("billing", "orders", 12)

		s.write("orders", 12, 20)
		s.there.seek("billing", "orders", 12)
		s.here.seek("billing", "orders", 15)
		if m := s.moveGroup("billing"); m.Raised > 0 || len(m.Higher) != 1 {
			t.Errorf("a group that has read on: %+v", m)
		}
		defer s.here.member("billing", "orders").Close()
		s.wantPromoted(planned)
		s.wantPosition("billing", "orders", 15)
	})
}

// The mirroring cluster is down while the source deletes a key and removes the tombstone. Promotion must be
// refused, because the deleted key would come back for good.
func TestCutover_RefusesACopyThatHasMissedATombstone(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("prices", 1, "cleanup.policy", "compact", "delete.retention.ms", "1000", "segment.ms", "1000",
			"max.compaction.lag.ms", "1000", "min.cleanable.dirty.ratio", "0")
		put := func(key string, value []byte) {
			r := &kgo.Record{Topic: "prices", Key: []byte(key), Value: value}
			if err := s.there.admin.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		put("stays", []byte("1"))
		put("goes", []byte("1"))
		s.mirror("prices")
		s.awaitEnd("prices", 2)
		verified := time.Now()
		s.here.stopAll()
		put("goes", nil)
		s.there.within(10*time.Minute, "the tombstone is removed", func() bool {
			put("other", []byte("1"))
			return !slices.ContainsFunc(s.there.records("prices"), func(r string) bool { return r[:6] == "2 goes" })
		})
		s.here.startAll()
		want := []cutover.Difference{{Offset: 1, Kind: cutover.DeletedKey}}
		if c := s.verify()[0]; !slices.Equal(c.First, want) || c.Keys != 2 {
			t.Errorf("%+v", c)
		}
		s.acceptAll()
		s.wantRefused(s.plan(cutover.Promotion{VerifiedAt: verified}), cutover.Differs)

		if _, err := kadm.NewClient(s.here.admin).DeleteTopic(t.Context(), "prices"); err != nil {
			t.Fatal(err)
		}
		s.mirror("prices")
		s.wantPromoted(planned)
	})
}

func TestCutover_KeepsADivergedCopyOnlyByForce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		b := s.there.boxes[0]
		older := b.copyDisk()
		s.write("orders", 10, 12)
		s.awaitEnd("orders", 12)
		s.here.stopAll()
		b.kill(1)
		b.restore(older)
		s.there.startAll()
		s.write("orders", 100, 105)
		s.here.startAll()
		s.awaitTrouble("orders", mirrorsource.Diverged)
		if c := s.verify()[0]; c.Records != 10 || c.Differences != 2 || c.First[0].Offset != 10 {
			t.Errorf("%+v", c)
		}
		s.wantRefused(s.plan(planned), mirrorsource.Diverged)
		if p := s.wantPromoted(cutover.Promotion{Force: true, Skip: 20}); len(p.Missing) != 1 ||
			p.Missing[0].Cause != mirrorsource.Diverged {
			t.Errorf("missing: %v", p.Missing)
		}
		s.wantNextOffset("orders", 32)
	})
}

func TestCutover_RefusesAnotherCluster(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		s.awaitEnd("orders", 10)
		b := s.there.boxes[0]
		b.kill(1)
		b.ground = s.here.world.Host(b.host, 77)
		s.there.startAll()
		s.awaitTrouble("orders", mirrorsource.OtherCluster)
		_, copied := s.link().PlanCopy(t.Context(), cutover.CreateRequest{})
		_, verified := s.link().Verify(t.Context(), cutover.TopicSelector{})
		_, moved := s.link().PlanGroups(t.Context(), []string{"billing"})
		_, promoted := s.link().PlanPromotion(t.Context(), planned)
		for i, err := range []error{copied, verified, moved, promoted} {
			if err == nil || mirrorsource.ErrorOf(err).Cause != mirrorsource.OtherCluster {
				t.Errorf("command %d: %v", i, err)
			}
		}
	})
}

// Each run of the promotion is interrupted later than the previous run, by a fraction of a request's duration.
func TestCutover_GoesOnAfterAnInterruptionAtAnyStep(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 3)
		s.awaitEnd("orders", 10)
		for _, b := range s.here.boxes {
			b.slowDisk(20 * time.Millisecond)
		}
		afterEntry := 0
		for limit := time.Millisecond; ; limit += 10 * time.Millisecond {
			p := s.plan(cutover.Promotion{})
			if len(p.Before) > 0 {
				afterEntry++
				s.wantPosition("billing", "orders", 4)
			}
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			err := s.link().Promote(ctx, cutover.Promotion{}, p)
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
		s.wantNextOffset("orders", 10)
	})
}

func TestCutover_SucceedsOnlyWhenTheLeadersTakeWrites(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 3, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 10)
		s.call(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"orders"}, Replicas: 1})
		s.awaitEnd("orders", 10)
		s.here.leader(s.here.admin, "orders", 0).kill(1)
		<-time.After(10 * time.Second)
		p := s.plan(forced)
		hurried := s.link()
		hurried.Wait = 5 * time.Second
		if err := hurried.Promote(t.Context(), forced, p); err == nil || !p.Promoted || p.Open {
			t.Fatalf("without a leader: %+v, %v", p, err)
		}
		s.here.startAll()
		s.wantPromoted(forced)
		s.here.producer("shop").commit("first", "orders")
	})
}

func TestCutover_APlannedChangeOfSiteLosesNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.here.createTopic(s.here.admin, "taken", 1, 1)
		s.topic("taken", 1)
		s.topic("orders", 1)
		s.write("orders", 0, 10)
		s.there.seek("billing", "orders", 8)
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.awaitRounds()
		s.wantRefused(s.plan(planned), mirrorsource.NameTaken)
		if m := s.moveGroup("billing"); m.Error == nil || m.Error.Cause != mirrorsource.Refused {
			t.Errorf("a group of a standby: %+v", m)
		}
		if _, err := kadm.NewClient(s.here.admin).DeleteTopic(t.Context(), "taken"); err != nil {
			t.Fatal(err)
		}
		s.awaitRounds()

		s.topic("newest", 1)
		s.write("newest", 0, 3)
		s.there.seek("billing", "orders", 2)
		s.wantPromoted(cutover.Promotion{})
		s.wantPosition("billing", "orders", 2)
		s.wantNextOffset("newest", 3)
		if status := s.status(); status.Pattern != "" || s.mirrorOf("orders").HeldUntil != 0 {
			t.Errorf("%+v", status)
		}
	})
}

// The first promotion is interrupted right after its metadata entry is written, and the source does not respond.
// The repeated promotion must still raise committed offsets to the log start offset.
func TestCutover_AFailOverRaisesOffsetsAlsoWhenItIsRepeated(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.write("orders", 0, 10)
		s.there.seek("slow", "orders", 2)
		s.there.seek("quick", "orders", 8)
		s.there.mustTrim("orders", 6)
		s.call(mirrorcall.Call{Kind: mirrorcall.SetStandby, Pattern: ".*"})
		s.await("orders", "follows the start", func(p mirrorcall.Progress) bool { return p.Start == 6 })
		s.there.stopAll()
		mute, err := s.there.boxes[0].ground.Net.Listen(s.there.boxes[0].address())
		if err != nil {
			t.Fatal(err)
		}
		defer mute.Close()
		if r, err := s.link().Check(t.Context(), cutover.TopicSelector{}); err != nil || r.Count(cutover.Problem) != 1 {
			t.Errorf("the check of a silent source: %+v, %v", r, err)
		}
		if _, err := s.link().PlanPromotion(t.Context(), planned); err == nil ||
			mirrorsource.ErrorOf(err).Cause != mirrorsource.Unreachable {
			t.Errorf("without force: %v", err)
		}
		if p := s.plan(forced); p.Window < 10*time.Second {
			t.Errorf("the window is %s", p.Window)
		}
		if err := s.promote(mirrorcall.Promotion{All: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		s.wantPosition("slow", "orders", 2)
		if p := s.wantPromoted(forced); !slices.Equal(p.Held, []string{"orders"}) {
			t.Errorf("held: %v", p.Held)
		}
		s.wantPosition("slow", "orders", 6)
		s.wantPosition("quick", "orders", 8)
	})
}
