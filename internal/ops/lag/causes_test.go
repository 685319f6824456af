package lag

import (
	"fmt"
	"strings"
	"testing"
)

// at returns the lag of a partition that holds offsets 10 to 99 and is assigned to member m, with the given
// committed offset.
func at(partition int32, committed int64, change ...func(*PartitionLag)) PartitionLag {
	p := PartitionLag{TopicPartition: TopicPartition{"t", partition}, Committed: committed, Start: 10, End: 100, Stable: 100,
		Lag: max(0, 100-committed), StableLag: Unknown, BehindMs: 60_000, WaitedMs: 60_000, UnchangedMs: 1, Member: "m"}
	if committed < 0 {
		p.Lag, p.BehindMs = Unknown, Unknown
	}
	for _, f := range change {
		f(&p)
	}
	return p
}

func young(p *PartitionLag)     { p.BehindMs, p.WaitedMs = 4_000, 0 }
func unowned(p *PartitionLag)   { p.Member = "" }
func empty(p *PartitionLag)     { p.Start = p.End }
func ageless(p *PartitionLag)   { p.BehindMs, p.WaitedMs = Unknown, 0 }
func moving(p *PartitionLag)    { p.UnchangedMs, p.progress.IntervalMs = 170_000, 180_000 }
func eventTime(p *PartitionLag) { p.BehindMs, p.WaitedMs = 3_600_000, 0 }
func silenced(p *PartitionLag) {
	p.Lag, p.End, p.Stable, p.BehindMs, p.Error = Unknown, Unknown, Unknown, Unknown, "no answer"
}

func heldAt(stable, ageMs int64) func(*PartitionLag) {
	return func(p *PartitionLag) { p.Stable, p.HeldBy = stable, &BlockingTxn{Producer: 7, AgeMs: ageMs} }
}

func TestGroup_Causes(t *testing.T) {
	names := map[Reason]string{NoMembers: "nobody", OpenTransaction: "transaction", Rebalancing: "rebalancing", Unassigned: "unassigned",
		ConsumerBehind: "slow", ExpiredUnread: "expired", BeyondEnd: "beyond", NoCommit: "uncommitted", NoAnswer: "silent",
		Undiscovered: "undiscovered"}
	for _, c := range []struct {
		name, state string
		positions   []PartitionLag
		lag         int64
		want        string // a list of reason:records pairs
	}{
		{"at the end", "Stable", []PartitionLag{at(0, 100)}, 0, ""},
		{"at the end without members", "Empty", []PartitionLag{at(0, 100, unowned)}, 0, ""},
		{"between two commits", "Stable", []PartitionLag{at(0, 90, young)}, 10, ""},
		{"of an unknown age", "Stable", []PartitionLag{at(0, 90, ageless)}, 10, ""},
		{"slow", "Stable", []PartitionLag{at(0, 90), at(1, 80), at(2, 100)}, 30, "slow:30"},
		{"without members", "Empty", []PartitionLag{at(0, 90, unowned, young)}, 10, "nobody:10"},
		{"with old event times", "Stable", []PartitionLag{at(0, 90, eventTime)}, 10, ""},
		{"between two checkpoints", "Empty", []PartitionLag{at(0, 90, unowned, moving)}, 10, ""},
		{"slow with assign", "Empty", []PartitionLag{at(0, 90, unowned, func(p *PartitionLag) { p.progress.IntervalMs = 1 })},
			10, "slow:10"},
		{"read beside the members", "Stable", []PartitionLag{at(0, 90, unowned, moving)}, 10, ""},
		{"expired in part", "Empty", []PartitionLag{at(0, 4, unowned)}, 96, "nobody:90 expired:6"},
		{"expired as a whole", "Stable", []PartitionLag{at(0, 4, empty, ageless)}, 96, "expired:96"},
		{"at a transaction", "Stable", []PartitionLag{at(0, 90, heldAt(90, 100))}, 10, "transaction:10"},
		{"before an old transaction", "Stable", []PartitionLag{at(0, 50, heldAt(90, 60_000))}, 50, "transaction:10 slow:40"},
		{"before a young transaction", "Stable", []PartitionLag{at(0, 50, heldAt(90, 100), young)}, 50, ""},
		{"past a transaction", "Stable", []PartitionLag{at(0, 95, heldAt(90, 60_000))}, 5, "slow:5"},
		{"beyond the end", "Stable", []PartitionLag{at(0, 101)}, 0, "beyond:0"},
		{"rebalancing", "PreparingRebalance", []PartitionLag{at(0, 90, unowned)}, 10, "rebalancing:10"},
		{"no longer subscribed", "Stable", []PartitionLag{at(0, 90, unowned)}, 10, "unassigned:10"},
		{"added to a topic that is read", "Stable", []PartitionLag{at(0, 100), at(1, 90, unowned)}, 10, "undiscovered:10"},
		{"no commit and no records", "Stable", []PartitionLag{at(0, -1, empty)}, 0, ""},
		{"no commit", "Stable", []PartitionLag{at(0, -1), at(1, 100)}, Unknown, "uncommitted:0"},
		{"no commit beside a lag", "Stable", []PartitionLag{at(0, -1), at(1, 90, young)}, 10, "uncommitted:0"},
		{"no answer", "Stable", []PartitionLag{at(0, 90, silenced), at(1, 90, young)}, Unknown, "silent:0"},
	} {
		g := Sum(c.positions)
		if g.State = c.state; c.state != "Empty" {
			g.Members = []Member{{Member: "m"}}
		}
		var got []string
		for _, cause := range g.Causes() {
			got = append(got, fmt.Sprintf("%s:%d", names[cause.Reason], cause.Records))
		}
		if strings.Join(got, " ") != c.want || g.Lag != c.lag {
			t.Errorf("%s: lag %d for %v, want %d for %q", c.name, g.Lag, got, c.lag, c.want)
		}
	}
}

func TestGroup_CausesOfTheWholeGroup(t *testing.T) {
	g := Group{Members: []Member{{Member: "m", Reconciling: &Reconciling{Releasing: Assignment{"t": {1, 2}}}}},
		Pending: []Pending{{By: BlockingTxn{AgeMs: 100}}}}
	if got := g.Causes(); len(got) != 1 || got[0].Reason != PendingRevocation || len(got[0].Places) != 2 {
		t.Errorf("with young pending offsets: %+v", got)
	}
	g.Pending[0].By.AgeMs = NormalDelay.Milliseconds()
	if got := g.Causes(); len(got) != 2 || got[0].Reason != PendingOffsets {
		t.Errorf("with old pending offsets: %+v", got)
	}
}
