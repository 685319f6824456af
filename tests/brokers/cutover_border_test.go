package brokers_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/mirrorstatus"
)

// startChain starts two clusters with mirrors of the topics "a" and "invoices". The group "billing", which stands
// for an application that reads "a" and writes "invoices", has consumed four of ten records.
func startChain(t *testing.T) sites {
	s := startSites(t, 1, 1)
	s.topic("a", 1)
	s.topic("invoices", 1)
	s.write("a", 0, 10)
	s.there.seek("billing", "a", 4)
	s.mirror("a", "invoices")
	return s
}

func (s sites) only(topics string, groups ...string) cutover.Promotion {
	s.t.Helper()
	choice, err := cutover.ParseSelector(topics)
	if err != nil {
		s.t.Fatal(err)
	}
	return cutover.Promotion{Topics: choice, Groups: groups, Idle: time.Second}
}

func (s sites) wantRefusedFor(r cutover.Promotion, cause mirrorsource.Cause) *cutover.PromotionPlan {
	s.t.Helper()
	p := s.carryOut(r, s.plan(r))
	if p.Promoted || !slices.ContainsFunc(p.Obstacles, func(o cutover.Obstacle) bool { return o.Cause == cause }) {
		s.t.Fatalf("want a refusal for %q: %v", cause, p.Obstacles)
	}
	return p
}

func wantStaying(t *testing.T, p *cutover.PromotionPlan, groups ...string) {
	t.Helper()
	if !slices.EqualFunc(p.Partial.Staying(), groups, func(x cutover.AffectedGroup, name string) bool { return x.Group == name }) {
		t.Errorf("these should stay: %q; the plan has %+v", groups, p.Partial.Groups)
	}
}

func TestBorder_ANamedGroupMovesWithItsResultsOrNothingDoes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startChain(t)
		r := s.only("invoices", "billing")
		s.wantRefusedFor(s.only("invoices", "biling"), cutover.NoGroup)
		member := s.there.member("billing", "a")
		s.wantRefusedFor(r, cutover.Consumed)
		member.Close()

		p := s.plan(r) // the group commits between the plan and its execution
		s.there.seek("billing", "a", 5)
		if s.carryOut(r, p); p.Promoted {
			t.Fatal("it was promoted with an old offset")
		}

		s.topic("rates", 1)
		s.there.seek("billing", "rates", 0)
		s.wantRefusedFor(r, cutover.Unmirrored)
		s.mirror("rates")

		job := s.there.producer("billing-1", kgo.TransactionTimeout(10*time.Minute))
		job.commit("first", "invoices")
		job.open("note", "rates")
		job.commitOffset(2, "billing", 7)
		s.wantRefusedFor(r, mirrorstatus.OpenTransaction)
		job.mustEnd(kgo.TryCommit)

		upstream := s.there.producer("shop", kgo.TransactionTimeout(10*time.Minute))
		upstream.open("read before it is committed", "a")
		s.there.seek("billing", "a", 11)
		s.wantRefusedFor(r, mirrorstatus.OpenTransaction)
		s.wantPosition("billing", "a", -1)
		upstream.mustEnd(kgo.TryCommit)

		b := s.wantPromoted(r).Partial
		s.wantPosition("billing", "a", 11)
		if len(b.Writers) != 1 || !slices.Equal(b.Writers[0].Transactional, []string{"billing-1"}) ||
			len(b.SplitProducers) != 1 || !slices.Equal(b.SplitProducers[0].Mirrors, []string{"rates"}) {
			t.Errorf("%+v", b)
		}
	})
}

func TestBorder_OtherWorkStopsNothingAndIsNamed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startChain(t)
		for _, group := range []string{"busy", "late", "running"} {
			s.there.seek(group, "a", 1)
		}
		s.there.seek("running", "invoices", 0) // an old offset in a topic that the group no longer reads
		running := s.there.member("running", "a")
		job := s.there.producer("busy-1", kgo.TransactionTimeout(10*time.Minute))
		job.open("note", "a")
		job.commitOffset(2, "busy", 2)

		r := s.only("invoices")
		p := s.plan(r)
		s.there.seek("late", "a", 3)
		if s.carryOut(r, p); !p.Open {
			t.Fatal(p.Obstacles)
		}
		wantStaying(t, p, "busy", "late", "running")
		s.wantPosition("billing", "a", 4)
		s.wantPosition("late", "a", -1)

		running.Close()
		job.mustEnd(kgo.TryCommit)
		wantStaying(t, s.wantPromoted(r))
		s.wantPosition("busy", "a", 2)
	})
}

func TestBorder_AChainInTheWrongOrder(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startChain(t)
		fresh := s.there.member("fresh", "a") // this group has never committed
		if p := s.wantRefusedFor(s.only("a"), cutover.Consumed); !p.WouldStarve() {
			t.Errorf("%+v", p.Partial)
		}
		fresh.Close()
		s.wantPromoted(s.only("a"))

		s.write("a", 10, 12) // "billing" keeps consuming at the source, beyond the end of the promoted topic
		s.there.seek("billing", "a", 12)
		p := s.wantPromoted(planned)
		s.wantPosition("billing", "a", 10)
		want := []cutover.Change{{Kind: cutover.Limited, Topic: "a", From: 12, To: 10}}
		if len(p.Groups) != 1 || !slices.Equal(p.Groups[0].Changes, want) {
			t.Errorf("%+v", p.Groups)
		}
	})
}
