package mirrors_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops/cutover"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// startChain starts two clusters with mirrors of the topics "a" and "invoices". The group "billing", which stands
// for an application that reads "a" and writes "invoices", has consumed four of ten records.
func startChain(t *testing.T) fixture.Sites {
	s := fixture.StartSites(t, 1, 1)
	s.Topic("a", 1)
	s.Topic("invoices", 1)
	s.Write("a", 0, 10)
	s.Source.SeekGroup("billing", "a", 4)
	s.Mirror("a", "invoices")
	return s
}

func only(s fixture.Sites, topics string, groups ...string) cutover.Promotion {
	s.T.Helper()
	choice, err := cutover.ParseSelector(topics)
	if err != nil {
		s.T.Fatal(err)
	}
	return cutover.Promotion{Topics: choice, Groups: groups, Idle: time.Second}
}

func wantRefusedFor(s fixture.Sites, r cutover.Promotion, cause mirrorsource.Cause) *cutover.PromotionPlan {
	s.T.Helper()
	p := s.Execute(r, s.Plan(r))
	if p.Promoted || !slices.ContainsFunc(p.Obstacles, func(o cutover.Obstacle) bool { return o.Cause == cause }) {
		s.T.Fatalf("want a refusal for %q: %v", cause, p.Obstacles)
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
	brokertest.Bubble(t, func(t *testing.T) {
		s := startChain(t)
		r := only(s, "invoices", "billing")
		wantRefusedFor(s, only(s, "invoices", "biling"), cutover.NoGroup)
		member := joinGroup(s.Source, "billing", "a")
		wantRefusedFor(s, r, cutover.Consumed)
		member.Close()

		p := s.Plan(r) // the group commits between the plan and its execution
		s.Source.SeekGroup("billing", "a", 5)
		if s.Execute(r, p); p.Promoted {
			t.Fatal("it was promoted with an old offset")
		}

		s.Topic("rates", 1)
		s.Source.SeekGroup("billing", "rates", 0)
		wantRefusedFor(s, r, cutover.Unmirrored)
		s.Mirror("rates")

		job := s.Source.Producer("billing-1", kgo.TransactionTimeout(10*time.Minute))
		job.Commit("first", "invoices")
		job.Open("note", "rates")
		job.CommitOffset(2, "billing", 7)
		wantRefusedFor(s, r, mirrorstatus.OpenTransaction)
		job.MustEnd(kgo.TryCommit)

		upstream := s.Source.Producer("shop", kgo.TransactionTimeout(10*time.Minute))
		upstream.Open("read before it is committed", "a")
		s.Source.SeekGroup("billing", "a", 11)
		wantRefusedFor(s, r, mirrorstatus.OpenTransaction)
		s.WantPosition("billing", "a", -1)
		upstream.MustEnd(kgo.TryCommit)

		b := s.WantPromoted(r).Partial
		s.WantPosition("billing", "a", 11)
		if len(b.Writers) != 1 || !slices.Equal(b.Writers[0].Transactional, []string{"billing-1"}) ||
			len(b.SplitProducers) != 1 || !slices.Equal(b.SplitProducers[0].Mirrors, []string{"rates"}) {
			t.Errorf("%+v", b)
		}
	})
}

func TestBorder_OtherWorkStopsNothingAndIsNamed(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startChain(t)
		for _, group := range []string{"busy", "late", "running"} {
			s.Source.SeekGroup(group, "a", 1)
		}
		s.Source.SeekGroup("running", "invoices", 0) // an old offset in a topic that the group no longer reads
		running := joinGroup(s.Source, "running", "a")
		job := s.Source.Producer("busy-1", kgo.TransactionTimeout(10*time.Minute))
		job.Open("note", "a")
		job.CommitOffset(2, "busy", 2)

		r := only(s, "invoices")
		p := s.Plan(r)
		s.Source.SeekGroup("late", "a", 3)
		if s.Execute(r, p); !p.Open {
			t.Fatal(p.Obstacles)
		}
		wantStaying(t, p, "busy", "late", "running")
		s.WantPosition("billing", "a", 4)
		s.WantPosition("late", "a", -1)

		running.Close()
		job.MustEnd(kgo.TryCommit)
		wantStaying(t, s.WantPromoted(r))
		s.WantPosition("busy", "a", 2)
	})
}

func TestBorder_AChainInTheWrongOrder(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startChain(t)
		fresh := joinGroup(s.Source, "fresh", "a") // this group has never committed
		if p := wantRefusedFor(s, only(s, "a"), cutover.Consumed); !p.WouldStarve() {
			t.Errorf("%+v", p.Partial)
		}
		fresh.Close()
		s.WantPromoted(only(s, "a"))

		s.Write("a", 10, 12) // "billing" keeps consuming at the source, beyond the end of the promoted topic
		s.Source.SeekGroup("billing", "a", 12)
		p := s.WantPromoted(fixture.Planned)
		s.WantPosition("billing", "a", 10)
		want := []cutover.Change{{Kind: resume.Limited, Topic: "a", From: 12, To: 10}}
		if len(p.Groups) != 1 || !slices.Equal(p.Groups[0].Changes, want) {
			t.Errorf("%+v", p.Groups)
		}
	})
}
