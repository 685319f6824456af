package healthcheck_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/healthcheck"
)

func TestHealth_WhatIsAboutTheClusterIsSaidOnce(t *testing.T) {
	c := wellOf(3, 3)
	for i := range c.Brokers {
		c.Brokers[i].Checks = []healthcheck.Check{{Name: "access rules", OK: true, Reason: "idle"},
			{Name: "deletion", OK: true, Reason: "paused", Cause: healthcheck.DeletionHeld},
			{Name: "losses", OK: true, Damage: true, Reason: "open"}}
	}
	c.Brokers[2].Checks[1] = healthcheck.Check{Name: "deletion", OK: true, Reason: "its file is new"}
	want := []healthcheck.Reason{{healthcheck.Warning, "access rules: idle"}, {healthcheck.Warning, "deletion: paused"},
		{healthcheck.Problem, "losses: open"}, {healthcheck.Warning, "broker 3, deletion: its file is new"}}
	if got := c.Health().Reasons; !slices.Equal(got, want) {
		t.Errorf("%v", got)
	}
}

// A stranded voter does not count toward the quorum, even while the leader still considers it up because of its
// last fetch.
func TestReplace_AStrandedVoteNeverCounts(t *testing.T) {
	for _, up := range []bool{true, false} {
		c := wellOf(3, 2)
		c.Controllers = append(c.Controllers, healthcheck.Controller{ID: 9, Up: up})
		c.MarkStrandedVoters(0)
		if v := c.CanReplace(1); len(v.Reasons) > 0 || !strings.Contains(strings.Join(v.Pauses, ";"), "writes and commits would stop") {
			t.Errorf("up %v: %+v", up, v)
		}
	}
}
