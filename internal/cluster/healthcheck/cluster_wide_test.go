package healthcheck_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
)

func TestHealth_WhatIsAboutTheClusterIsSaidOnce(t *testing.T) {
	c := wellOf(3, 3)
	for i := range c.Brokers {
		c.Brokers[i].Checks = []finding.Finding{finding.IneffectiveACLs.New("idle"),
			finding.DeletionHeld.New("paused"),
			finding.RecordsLost.New("open")}
	}
	c.Brokers[2].Checks[1] = finding.DeletionPaused.New("its file is new")
	want := []line{{finding.Warning, "access rules: idle"}, {finding.Warning, "deletion: paused"},
		{finding.Problem, "losses: open"}, {finding.Warning, "broker 3, deletion: its file is new"}}
	if got := linesOf(c.Health()); !slices.Equal(got, want) {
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
