package doctor

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops"
	"holdfast/internal/serving/userstats"
)

func TestAdviceOnLogins_IsShortAndChangesNoVerdict(t *testing.T) {
	stats := ops.UserStats{Cluster: userstats.Cluster{Unknown: []string{"broker 2 is silent"}}}
	for i := range failingUsersShown + 2 {
		logins := userstats.Logins{Failing: userstats.Failures{Count: 3}}
		stats.Users = append(stats.Users, userstats.User{Name: fmt.Sprint("\x1buser", i), Logins: logins})
	}
	r := risk.Assess(risk.Cluster{Advice: adviceOnLogins(stats)})
	if want := risk.Assess(risk.Cluster{}).Level; r.Level != want {
		t.Errorf("level = %v, want %v as without the advice", r.Level, want)
	}
	advice := r.AllAdvice()
	if len(advice) != failingUsersShown+1 || !strings.Contains(advice[failingUsersShown].Text, "2 more users") {
		t.Fatalf("advice = %+v, want %d users and a line for 2 more", advice, failingUsersShown)
	}
	first := advice[0]
	if first.Severity != finding.Passing || strings.Contains(first.Text, "\x1b") || !strings.Contains(first.Why, "broker 2 is silent") {
		t.Errorf("first advice = %+v, want it passing, with an escaped name and the silent broker", first)
	}
}
