package archive_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

func TestNextTask_OfATieredPartition(t *testing.T) {
	type outcome struct {
		action      archive.Action
		start, from kafka.Offset
	}
	for name, c := range map[string]struct {
		change func(*leader)
		want   outcome
	}{
		"a point has noted the start": {func(x *leader) { x.w.Start = 70 }, outcome{archive.Extend, 20, 100}},
		"after a forced recovery":     {func(x *leader) { x.l.Matches = false }, outcome{archive.Extend, 20, 80}},
		"no manifest":                 {func(x *leader) { x.m, x.w.End = nil, 205 }, outcome{}},
		"it once was compacted":       {func(x *leader) { x.isQuiet, x.m.Bytes, x.l.Compaction.SupersedeEnd = true, 1<<20, 50 }, outcome{}},
		"no ages, after an eviction":  {func(x *leader) { x.m.OldestAge = 0 }, outcome{}},
		"no ages": {func(x *leader) { x.m.OldestAge, x.l.Evictable, x.l.LocalStart = 0, 20, 20 },
			outcome{archive.Replace, 20, 20}},
	} {
		x := newLeader()
		x.m.Size, x.m.OldestAge, x.l.Tiered, x.l.Evictable, x.l.LocalStart = 1, 1, true, 80, 70
		c.change(x)
		task := archive.NextTask(x.m, x.l, x.w, x.isQuiet, x.now)
		if got := (outcome{task.Action, task.Start, task.From}); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
		if next := task.Manifest(kafka.TopicIDPartition{}, 6, x.m, 0); !x.l.Matches && (next.Break != 6 || next.Whole == 6) {
			t.Errorf("%s: the manifest is %+v", name, next)
		}
	}
}

func TestCoverage_OfATieredPartition(t *testing.T) {
	m := &meta.Manifest{Version: 5, State: meta.Following, Start: 10, End: 100, Size: 1}
	c := archive.Coverage{Before: m, Tier: &meta.Tier{Start: 20, Evictable: 80},
		End: &archive.LeaderOffsets{High: 100, Matches: true, Version: 5}}
	if p, _ := c.Evaluate(m, 0); p.From != 20 || p.To != 100 || p.Evictable != 80 || !p.Tiered || !p.MatchesLog || p.Lacks != "" {
		t.Errorf("the partition is %+v", p)
	}
	if p, _ := c.Evaluate(m, 1); p.MatchesLog {
		t.Error("the manifest matches the log after a forced recovery")
	}
	c.End.Matches = false
	if p, _ := c.Evaluate(m, 0); p.MatchesLog {
		t.Error("the manifest matches a log that has diverged")
	}
}
