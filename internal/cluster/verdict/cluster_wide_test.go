package verdict_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/verdict"
)

func TestHealth_WhatIsAboutTheClusterIsSaidOnce(t *testing.T) {
	c := wellOf(3, 3)
	for i := range c.Brokers {
		c.Brokers[i].Checks = []verdict.Check{{Name: "access rules", OK: true, Reason: "idle"},
			{Name: "deletion", OK: true, Reason: "paused", Cause: verdict.DeletionHeld},
			{Name: "losses", OK: true, Damage: true, Reason: "open"}}
	}
	c.Brokers[2].Checks[1] = verdict.Check{Name: "deletion", OK: true, Reason: "its file is new"}
	want := []verdict.Reason{{verdict.Warning, "access rules: idle"}, {verdict.Warning, "deletion: paused"},
		{verdict.Problem, "losses: open"}, {verdict.Warning, "broker 3, deletion: its file is new"}}
	if got := c.Health().Reasons; !slices.Equal(got, want) {
		t.Errorf("%v", got)
	}
}

// TestReplace_AStrandedVoteNeverCounts, also while the leader still remembers its last fetch.
func TestReplace_AStrandedVoteNeverCounts(t *testing.T) {
	for _, up := range []bool{true, false} {
		c := wellOf(3, 2)
		c.Controllers = append(c.Controllers, verdict.Controller{ID: 9, Up: up})
		c.MarkStrandedVoters(0)
		if v := c.CanReplace(1); len(v.Reasons) > 0 || !strings.Contains(strings.Join(v.Pauses, ";"), "writes and commits would stop") {
			t.Errorf("up %v: %+v", up, v)
		}
	}
}
