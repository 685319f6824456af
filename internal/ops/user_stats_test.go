package ops

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/serving/report"
	"holdfast/internal/serving/userstats"
)

func TestSumUserStats_NamesEachBrokerWithoutAReport(t *testing.T) {
	ann := userstats.User{Name: "ann", Counts: userstats.Counts{Requests: 1}}
	first := userstats.Report{Broker: 1, Since: time.Unix(1, 0), Users: []userstats.User{ann}}
	got := sumUserStats([]Reply[userstats.Report]{
		{From: Door{Broker: 5, unlisted: &report.Member{ID: 5}}, Err: errFenced},
		{From: Door{Broker: 4, unlisted: &report.Member{ID: 4, Broker: true}}, Err: errFenced},
		{From: Door{Broker: 3}, Value: first},
		{From: Door{Broker: 2}, Err: ErrOlderVersion},
		{From: Door{Broker: 1}, Value: first}})
	want := []string{"broker 2 has not reported its users: it runs an older version",
		"broker 3 has not reported its users: broker 1 answers in its place",
		"broker 4 has not reported its users: it is down, or has not caught up"}
	if !slices.Equal(got.Unknown, want) {
		t.Errorf("unknown = %q, want %q", got.Unknown, want)
	}
	if len(got.Users) != 1 || got.Users[0].Requests != 1 {
		t.Errorf("users = %+v, want ann with the one request of broker 1", got.Users)
	}
}
