package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// A partition that gets its leader during a scrape is told of once: a series that
// comes twice costs the whole scrape.
func TestMetrics_WhileALeaderIsElected(t *testing.T) {
	look := func() View {
		lost := Partition{Topic: "t", Leader: kafka.NoBroker, Siblings: 1}
		led := lost
		led.Leading = true
		return View{Partitions: []Partition{led}, Leaderless: []Partition{lost}}
	}
	w := httptest.NewRecorder()
	New(Options{Look: look, Summary: look, Profiles: ProfilesLoopback, Log: slog.New(slog.DiscardHandler)}).http.Handler.
		ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if name := `kafka_topic_partition_leader{`; w.Code != http.StatusOK || strings.Count(w.Body.String(), "\n"+name) != 1 {
		t.Errorf("status %d, %s %d times: %.300s", w.Code, name, strings.Count(w.Body.String(), "\n"+name), w.Body)
	}
}

// TestMetrics_NamesStayApart: each group is called what the label of the one before may be.
func TestMetrics_NamesStayApart(t *testing.T) {
	var v View
	for _, name := range []string{"\xff", "plain", "", "a\n\x00\\"} {
		for range 4 {
			v.Groups = append(v.Groups, Group{Name: name})
			name = strconv.Quote(name)
		}
	}
	look := func() View { return v }
	w := httptest.NewRecorder()
	New(Options{Look: look, Summary: look, Profiles: ProfilesLoopback, Log: slog.New(slog.DiscardHandler)}).http.Handler.
		ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if n := strings.Count(w.Body.String(), "\nkafka_consumergroup_members{"); w.Code != http.StatusOK || n != len(v.Groups) {
		t.Errorf("status %d, %d of %d groups: %.300s", w.Code, n, len(v.Groups), w.Body)
	}
}

// A sum that lacks a partition would look like a counter that was reset, and then like records that are given up.
func TestMetrics_AQueueWithoutAnAnswerHasNoSums(t *testing.T) {
	queues := ShareMetrics{List: []ShareTopicMetrics{{Group: "whole", Topic: "t", Dropped: 3},
		{Group: "part", Topic: "t", Dropped: 1, Unknown: 1}}}
	look := func() View { return View{Queues: func() ShareMetrics { return queues }} }
	w := httptest.NewRecorder()
	New(Options{Look: look, Summary: look, Log: slog.New(slog.DiscardHandler)}).http.Handler.
		ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for line, want := range map[string]bool{
		`holdfast_queue_given_up_total{consumergroup="whole",topic="t"} 3`:    true,
		`holdfast_queue_unknown_partitions{consumergroup="part",topic="t"} 1`: true,
		`holdfast_queue_given_up_total{consumergroup="part"`:                  false,
	} {
		if strings.Contains(w.Body.String(), line) != want {
			t.Errorf("%s: want %v", line, want)
		}
	}
}

func TestMetrics_WhatIsNotKnownOfQueuesIsLeftOut(t *testing.T) {
	for name, queues := range map[string]ShareMetrics{
		"holdfast_queue_sessions":           {IsUnknown: true},
		"holdfast_queue_oldest_age_seconds": {List: []ShareTopicMetrics{{Waiting: 1, LacksAge: true}}},
	} {
		look := func() View { return View{Queues: func() ShareMetrics { return queues }} }
		w := httptest.NewRecorder()
		New(Options{Look: look, Summary: look, Log: slog.New(slog.DiscardHandler)}).http.Handler.
			ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		if w.Code != http.StatusOK || strings.Contains(w.Body.String(), name) {
			t.Errorf("status %d, with %s", w.Code, name)
		}
	}
}

func TestMetrics_CountFindingsAndNameTheirAlert(t *testing.T) {
	look := func() View {
		return View{Checks: []finding.Finding{finding.InvalidSetting.New("a"), finding.InvalidSetting.New("b"),
			finding.DiskFull.New("c"), finding.NotAdmitted.New("d"), finding.NotServing.If(false, "e")}}
	}
	w := httptest.NewRecorder()
	New(Options{Look: look, Summary: look, Log: slog.New(slog.DiscardHandler)}).http.Handler.
		ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	lines := strings.Split(w.Body.String(), "\n")
	got := slices.DeleteFunc(lines, func(l string) bool { return !strings.HasPrefix(l, "holdfast_findings") })
	want := []string{
		`holdfast_findings{alert="HoldfastBrokerNotReady",code="not-admitted",severity="not ready"} 1`,
		`holdfast_findings{alert="HoldfastDiskFull",code="disk-full",severity="not ready"} 1`,
		`holdfast_findings{alert="HoldfastFinding",code="invalid-setting",severity="problem"} 2`,
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
