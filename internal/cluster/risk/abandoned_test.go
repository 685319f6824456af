package risk_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
)

func nearRetention(group string, hasMember bool) risk.GroupPosition {
	return risk.GroupPosition{Group: group, HasNoMember: !hasMember, FirstRecent: 5, End: 9, Oldest: 10 * time.Hour}
}

func assessReaders(readers []risk.GroupPosition, missed ...risk.Missed) risk.TopicReport {
	return risk.Assess(three(func(_ *risk.Cluster, t *risk.Topic, _ *risk.Partition) {
		t.RetentionMs, t.Waiting = time.Hour.Milliseconds(), &risk.GroupRetention{Groups: []string{"old"}, Room: 15, MaxMs: -1}
		t.Readers, t.Missed = readers, missed
	})).Topics[0]
}

func TestAssess_EachCommandAddsOnlyItsOwnGroup(t *testing.T) {
	r := assessReaders([]risk.GroupPosition{nearRetention("billing", true), nearRetention("console", false), nearRetention("search", true)})
	var got []string
	for _, f := range slices.Concat(r.Findings, r.Advice) {
		got = append(got, f.Commands[len(f.Commands)-1])
	}
	const add = "holdfast topic alter t --append retention.groups="
	if want := []string{add + "billing", add + "search", add + "console"}; !slices.Equal(got, want) {
		t.Errorf("commands = %q, want %q", got, want)
	}
}

func TestAssess_GroupsThatMayBeAbandonedShareOneFinding(t *testing.T) {
	readers := []risk.GroupPosition{nearRetention("billing", true), {Group: "returned", HasNoMember: true, Start: 3, End: 9}}
	missed := []risk.Missed{{Group: "returned", Offsets: 3}, {Group: "expired", Offsets: 3, MayBeAbandoned: true}}
	for i := range 37_000 {
		x := nearRetention(fmt.Sprint("console-", i), false)
		x.Start = 2
		readers, missed = append(readers, x), append(missed, risk.Missed{Group: x.Group, Offsets: 2, MayBeAbandoned: true})
	}
	r := assessReaders(readers, missed...)
	if len(r.Findings) != 2 || len(r.Advice) != 1 {
		t.Fatalf("%d findings and %d pieces of advice, want 2 about groups in use and 1 about the rest", len(r.Findings), len(r.Advice))
	}
	f := r.Advice[0]
	got := f.Text + "\n" + f.Why + "\n" + f.Fix
	for _, want := range []string{"37001 groups that may be abandoned", `"console-0"`, "and 36994 more", `missed by "expired"`,
		"holdfast topic alter t --append retention.groups=GROUP"} {
		if !strings.Contains(got, want) {
			t.Errorf("the advice lacks %q:\n%s", want, got)
		}
	}
	if f.Kind != finding.BehindRetention || len(f.Commands) > 0 {
		t.Errorf("the advice is %s with the commands %q, want behind-retention without any", f.Kind, f.Commands)
	}
}
