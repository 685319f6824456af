package lag

import (
	"strings"
	"testing"

	"holdfast/internal/coordinator/clienthistory"
)

func TestKeepsUp(t *testing.T) {
	const second = 1000
	for name, c := range map[string]struct {
		member                      string
		interval, unchanged, waited int64
		want                        bool
	}{
		"commits every 5 s":            {"m", 5, 3, 0, true},
		"commits every 5 minutes":      {"m", 300, 200, 180, true},
		"assigns its own partitions":   {"", 5, 3, 0, true},
		"a record after an idle hour":  {"m", 5, 3600, 0, true},
		"commits, but is minutes late": {"m", 5, 3, 180, false},
		"has stopped committing":       {"m", 5, 200, 180, false},
		"has no consumer":              {"", 0, 3, 0, false},
	} {
		p := PartitionLag{Member: c.member, Lag: 10, Committed: 90, UnchangedMs: c.unchanged * second, progress: clienthistory.Progress{
			Offset: 90, IntervalMs: c.interval * second, Ends: []clienthistory.EarlierEnd{{AgeMs: c.waited * second, End: 95}}}}
		g := Group{Offsets: []PartitionLag{p}, History: &clienthistory.Report{}}
		if got := g.KeepsUp(); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
		if g.History = nil; g.KeepsUp() {
			t.Errorf("%s: it keeps up, although its history is unknown", name)
		}
	}
}

func TestMayBeBehind_UntilASampleShowsWhenTheRecordArrived(t *testing.T) {
	type ends = []clienthistory.EarlierEnd
	for name, c := range map[string]struct {
		timestampAgeMs, unchangedMs int64
		ends                        ends
		want                        bool
	}{
		"a new coordinator":          {300_000, 2000, nil, true},
		"its first sample":           {300_000, 2000, ends{{AgeMs: 5000, End: 100}}, true},
		"a young record":             {4000, 2000, nil, false},
		"between two rare commits":   {170_000, 170_000, nil, false},
		"an event time, and samples": {300_000, 2000, ends{{AgeMs: 65_000, End: 90}, {AgeMs: 5000, End: 100}}, false},
	} {
		p := at(0, 90, moving)
		p.BehindMs, p.UnchangedMs, p.progress.Ends = c.timestampAgeMs, c.unchangedMs, c.ends
		p.progress.Offset = p.Committed
		p.applyArrival()
		g := stableGroup(p)
		if cause, _ := explained(g); cause != "" || g.MayBeBehind() != c.want || g.KeepsUp() == c.want {
			t.Errorf("%s: cause %q, may be behind %t, keeps up %t; want none, %t, %t", name, cause, g.MayBeBehind(), g.KeepsUp(),
				c.want, !c.want)
		}
	}
}

func TestCauses_AResetIsNoSlowConsumer(t *testing.T) {
	for name, c := range map[string]struct {
		events      []clienthistory.Event
		cause, text string
	}{
		"the member left before it": {[]clienthistory.Event{{Kind: clienthistory.Left}}, "no members", "The group has no members"},
		"no member is remembered":   {nil, "consumer behind", "advanced by a reset, or by a consumer that uses assign()"},
	} {
		p := at(0, 90, unowned)
		p.UnchangedMs, p.progress.IntervalMs = 5000, 20_000
		g := stableGroup(p, c.events...)
		g.Members, g.State = nil, "Empty"
		g.History.Now += 120_000
		if cause, text := explained(g); cause != c.cause || !strings.Contains(text, c.text) {
			t.Errorf("%s: %q: %s; want %q with %q", name, cause, text, c.cause, c.text)
		}
	}
}

// A promotion has raised the offset of partition 1, which the coordinator cannot tell from a consumer's commit.
func TestCauses_NoMembersSaysWhichLagItCounts(t *testing.T) {
	g := stableGroup(at(0, 90, unowned))
	g.Members, g.State = nil, "Empty"
	g.Offsets = append(g.Offsets, at(1, 10, unowned, moving))
	const want = "10 records left to read in 1 partition"
	if cause, text := explained(g); cause != "no members" || !strings.Contains(text, want) || !strings.Contains(text, "not counted") {
		t.Errorf("%q: %s; want no members, with %q, and that the other lag is not counted", cause, text, want)
	}
}
