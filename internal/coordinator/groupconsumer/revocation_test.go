package groupconsumer

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

// slowMember is a member that sends every field in each heartbeat. It has not yet acknowledged its two assigned
// partitions when member b joins.
type slowMember struct {
	t           *testing.T
	c           *shard
	epoch       int32
	first, told []partition
	b           *promptMember
}

func newSlowMember(t *testing.T) *slowMember {
	a := &slowMember{t: t, c: newShard(topics{"t": 2})}
	for len(a.told) < 2 {
		a.reports(nil)
	}
	a.first, a.b = a.told, a.c.enter(t, joining("b", "t"))
	for range 5 {
		a.reports(nil)
	}
	return a
}

func (a *slowMember) reports(holds []partition) {
	a.t.Helper()
	q := joining("a", "t")
	q.MemberEpoch, q.Topics = a.epoch, listed(holds)
	p, _, no := a.c.heartbeat(q)
	if no != nil {
		a.t.Fatal(no)
	}
	a.epoch, a.told = p.MemberEpoch, assignmentOf(p)
	a.c.pass(1000)
	if a.b != nil {
		a.c.send(a.t, a.b, beating("b", a.b.epoch))
	}
}

func TestRelease_WaitsForAMemberThatIsOneAssignmentBehind(t *testing.T) {
	a := newSlowMember(t)
	a.reports(a.first)
	if len(a.b.holds) > 0 {
		t.Fatal("a partition has two owners")
	}
	if a.reports(a.told); len(a.b.holds) != 1 {
		t.Fatalf("b has %v after the release", a.b.holds)
	}
}

func TestRelease_OfWhatIsNeverAcknowledgedTakesASession(t *testing.T) {
	a := newSlowMember(t)
	for range session / 1000 {
		a.reports(nil)
	}
	a.reports(a.first) // too late: a stays a member but does not get the partition back
	if len(a.b.holds) != 1 || len(a.told) != 1 || a.c.commit("a", a.epoch, a.b.holds[0]) != kafka.ErrStaleMemberEpoch {
		t.Fatalf("a is told %v, and b has %v", a.told, a.b.holds)
	}
}

// If the member has never reported owning its partitions, a new coordinator cannot tell a revocation from a repeated
// report, and must wait.
func TestRelease_WaitsAfterAFailOver(t *testing.T) {
	a := newSlowMember(t)
	a.c.reload(t)
	a.c.pass(1000)
	for range 3 {
		a.reports(nil)
	}
	if len(a.b.holds) > 0 {
		t.Fatal("a partition has two owners")
	}
	a.reports(a.first)
	if a.reports(a.told); len(a.b.holds) != 1 {
		t.Fatalf("b has %v after the release", a.b.holds)
	}
}

// A member that had reported owning a partition omits it only after it has revoked it, so every coordinator believes it.
func TestRelease_OfAnOwnedPartitionNeedsNoWaitAfterFailOvers(t *testing.T) {
	for name, begin := range map[string]func(*testing.T) *slowMember{
		"reported before the revocation": func(t *testing.T) *slowMember {
			a := &slowMember{t: t, c: newShard(topics{"t": 2})}
			for len(a.told) < 2 {
				a.reports(nil)
			}
			a.first = a.told
			a.reports(a.first)
			a.b = a.c.enter(t, joining("b", "t"))
			a.c.pass(1000)
			p, _, no := a.c.heartbeat(beating("a", a.epoch))
			if no != nil {
				t.Fatal(no)
			}
			a.told = assignmentOf(p)
			return a
		},
		"reported during the revocation": func(t *testing.T) *slowMember {
			a := newSlowMember(t)
			a.reports(a.first)
			return a
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := begin(t)
			a.c.reload(t)
			a.reports(a.first)
			a.reports(a.first)
			if len(a.b.holds) > 0 {
				t.Fatal("a partition has two owners")
			}
			a = begin(t)
			a.c.reload(t)
			a.reports(a.told) // This coordinator has no target assignment yet, and so stores nothing.
			a.c.reload(t)
			a.reports(a.told)
			a.reports(a.told)
			if len(a.b.holds) != 1 {
				t.Fatalf("b has %v after the release, want one partition", a.b.holds)
			}
		})
	}
}
