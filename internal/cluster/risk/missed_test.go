package risk_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/risk"
)

func TestAssess_OffersNoSeekAndNoAcceptWhileRecordsCanBeSaved(t *testing.T) {
	for name, change := range map[string]func(*risk.Topic){
		"will skip": func(t *risk.Topic) {
			t.Readers = []risk.GroupPosition{{Group: "g", Committed: 1, Start: 3, FirstRecent: 3, End: 9}}
		},
		"has skipped": func(t *risk.Topic) { t.Missed = []risk.Missed{{Group: "g", Offsets: 2, MayHaveSkipped: true}} },
	} {
		r := risk.Assess(three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) { change(t) }))
		got := fmt.Sprint(r.Summary())
		if !strings.Contains(got, "skip") || !strings.Contains(got, "[holdfast group describe g]") || strings.Contains(got, "accept") {
			t.Errorf("%s: %s; want a word about the skip, and only `group describe`", name, got)
		}
	}
}

func TestAssess_GroupsThatRetentionWaitsFor(t *testing.T) {
	for _, c := range []struct {
		waiting     risk.GroupRetention
		has, hasNot string
	}{
		{risk.GroupRetention{Groups: []string{"old"}, Room: 15, MaxMs: -1}, "--append retention.groups=a]", "--set retention.groups"},
		{risk.GroupRetention{Groups: []string{"a"}, Room: 15, MaxMs: -1}, "--append retention.groups=b]", `group "a"`},
		{risk.GroupRetention{Groups: []string{"old"}, Room: 1, MaxMs: -1}, "--append retention.groups=a]", "retention.groups=b"},
		{risk.GroupRetention{Groups: []string{"old"}, MaxMs: -1}, "about to delete", "retention.groups"},
		{risk.GroupRetention{Groups: []string{"a"}, MaxMs: 11 * time.Hour.Milliseconds()}, `stop waiting for group "a"`, `that group "a"`},
	} {
		r := risk.Assess(three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) {
			t.RetentionMs, t.Waiting = time.Hour.Milliseconds(), &c.waiting
			for _, group := range []string{"a", "b", "with,comma"} {
				t.Readers = append(t.Readers, risk.GroupPosition{Group: group, FirstRecent: 5, End: 9, Oldest: 10 * time.Hour})
			}
		}))
		if got := fmt.Sprint(r.Summary()); !strings.Contains(got, c.has) || strings.Contains(got, c.hasNot) {
			t.Errorf("%+v: %s", c.waiting, got)
		}
	}
}
