package lag

import (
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
