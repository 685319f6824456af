package mirrorstatus

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

func copying(end, sourceEnd kafka.Offset, bytes int64) mirrorcall.Progress {
	return mirrorcall.Progress{State: mirrorcall.Copying, End: end, Reached: end, SourceEnd: sourceEnd, Bytes: bytes}
}

func statusOf(topics ...[]mirrorcall.Progress) mirrorcall.Status {
	s := mirrorcall.Status{Name: "old", Window: mirrorcall.Never, WindowMax: 5 * time.Minute, Rate: 1000,
		Controller: &mirrorcall.ControllerStatus{}}
	for i, partitions := range topics {
		s.Topics = append(s.Topics, mirrorcall.Topic{Name: fmt.Sprint("t", i), Phase: "mirror", Partitions: partitions})
	}
	return s
}

func TestWhatIsLeftIsEstimatedOrNotKnown(t *testing.T) {
	paused := copying(10, 20, 1000)
	paused.State = mirrorcall.Paused
	for name, c := range map[string]struct {
		status     mirrorcall.Status
		state      State
		lag, bytes int64
		left       time.Duration
	}{
		"no topics": {statusOf(), CaughtUp, 0, 0, 0},
		"caught up": {statusOf([]mirrorcall.Progress{copying(10, 10, 1000)}), CaughtUp, 0, 0, 0},
		"each its size": {statusOf([]mirrorcall.Progress{copying(10, 30, 1000)}, []mirrorcall.Progress{copying(1, 2, 3000)}),
			Copying, 21, 5000, 5e9},
		"like the others": {statusOf([]mirrorcall.Progress{copying(10, 10, 1000)}, []mirrorcall.Progress{copying(0, 30, 0)}),
			Copying, 30, 3000, 3e9},
		"nothing copied": {statusOf([]mirrorcall.Progress{copying(0, 30, 0)}), Copying, 30, NotKnown, NotKnown},
		"end not told":   {statusOf([]mirrorcall.Progress{copying(9, 9, 90), copying(0, -1, 0)}), Copying, 0, NotKnown, NotKnown},
		"paused":         {statusOf([]mirrorcall.Progress{copying(10, 10, 1000), paused}), Paused, 10, 1000, NotKnown},
		"huge":           {statusOf([]mirrorcall.Progress{copying(1, 1<<61, 1<<30)}), Copying, 1<<61 - 1, 1 << 62, 1 << 62},
	} {
		if l := Summarize(c.status); l.State != c.state || l.Lag != c.lag || l.BytesLeft != c.bytes || l.TimeLeft != c.left {
			t.Errorf("%s: %s, lag %d, %d bytes, %d; want %+v", name, l.State, l.Lag, l.BytesLeft, l.TimeLeft, c)
		}
	}
}

func TestTroublesHaveTheirSeverity(t *testing.T) {
	stopped := func(state mirrorcall.State, cause mirrorsource.Cause, d time.Duration) func(*mirrorcall.Status) {
		return func(s *mirrorcall.Status) {
			p := &s.Topics[0].Partitions[0]
			if p.State, p.Stopped = state, d; cause != "" {
				p.Problem = mirrorsource.Errorf(cause, "because")
			}
		}
	}
	standby := func(window, standbyAge time.Duration) func(*mirrorcall.Status) {
		return func(s *mirrorcall.Status) { s.Pattern, s.Window, s.StandbyAge = ".*", window, standbyAge }
	}
	listed := func(cause mirrorsource.Cause) func(*mirrorcall.Status) {
		return func(s *mirrorcall.Status) {
			s.Controller.Listed = []mirrorcall.Note{{Topic: "t0", Partition: -1, Error: *mirrorsource.Errorf(cause, "because")}}
		}
	}
	compacted := func(s *mirrorcall.Status) {
		s.Topics[0].Settings = map[string]string{"cleanup.policy": "compact,delete", "delete.retention.ms": "120000"}
	}
	forced := func(s *mirrorcall.Status) { s.Topics[0] = mirrorcall.Topic{Name: "t0", Phase: "forced", HeldUntil: 1} }
	blocked := func(d time.Duration) func(*mirrorcall.Status) {
		return func(s *mirrorcall.Status) { s.Topics[0].Partitions[0].Blocked = d }
	}
	type changes []func(*mirrorcall.Status)
	for i, c := range []struct {
		want    string
		changes changes
	}{
		{"", nil},
		{"passing unreachable", changes{stopped(mirrorcall.Paused, mirrorsource.Unreachable, time.Second)}},
		{"warning unreachable", changes{stopped(mirrorcall.Paused, mirrorsource.Unreachable, time.Hour)}},
		{"warning shorter", changes{stopped(mirrorcall.Checking, mirrorsource.Shorter, time.Minute)}},
		{"warning unchecked", changes{stopped(mirrorcall.Checking, "", time.Minute)}},
		{"problem diverged", changes{stopped(mirrorcall.Diverged, mirrorsource.Diverged, 0), listed(mirrorsource.Diverged)}},
		{"problem unanswered", changes{stopped(mirrorcall.Unknown, mirrorsource.NoLeader, 0)}},
		{"problem unanswered", changes{stopped("of a newer broker", "", 0)}},
		{"problem unanswered", changes{func(s *mirrorcall.Status) { s.Controller = nil }}},
		{"warning missing", changes{stopped(mirrorcall.Paused, mirrorsource.Missing, time.Hour), listed(mirrorsource.Missing)}},
		{"warning missing, passing missing", changes{stopped(mirrorcall.Paused, mirrorsource.Missing, 0), listed(mirrorsource.Missing)}},
		{"problem name-taken", changes{listed(mirrorsource.NameTaken)}},
		{"", changes{blocked(14 * time.Minute)}},
		{"warning open-transaction", changes{blocked(15 * time.Minute)}},
		{"", changes{standby(5*time.Minute, time.Hour)}},
		{"problem wide-window", changes{standby(6*time.Minute, time.Hour)}},
		{"warning no-round", changes{standby(mirrorcall.Never, time.Second)}},
		{"problem no-round", changes{standby(mirrorcall.Never, time.Hour)}},
		{"warning left-out", changes{standby(0, 0), func(s *mirrorcall.Status) { s.Listed = 1 }}},
		{"", changes{standby(time.Minute, time.Hour), compacted}},
		{"warning tombstones", changes{standby(3*time.Minute, time.Hour), compacted}},
		{"warning tombstones", changes{standby(time.Minute, time.Hour), compacted, func(s *mirrorcall.Status) {
			s.Topics[0].Settings["delete.retention.ms"] = "a day"
		}}},
		{"", changes{forced}},
		{"warning held", changes{forced, func(s *mirrorcall.Status) { s.Crowded = true }}},
		{"warning late-writes",
			changes{forced, func(s *mirrorcall.Status) { s.Controller.Late = []mirrorcall.LateRange{{Topic: "t0", To: 1}} }}},
		{"warning login-refused", changes{forced, func(s *mirrorcall.Status) {
			s.Controller.PollAge, s.Controller.Problem = mirrorcall.Never, mirrorsource.Errorf(mirrorsource.LoginRefused, "no")
		}}},
	} {
		s := statusOf([]mirrorcall.Progress{copying(1, 1, 1)})
		for _, change := range c.changes {
			change(&s)
		}
		var got []string
		for _, x := range Summarize(s).Problems {
			got = append(got, fmt.Sprint(x.Severity, " ", x.Cause))
			if x.Text == "" || fixes[mirrorsource.Cause(x.Cause)] == "" || strings.Contains(x.Fix, "LINK") {
				t.Errorf("case %d: no text or no cure: %+v", i, x)
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("case %d: %q, want %q", i, got, c.want)
		}
	}
}

func TestThousandPartitionsOfOneCauseAreOneShortTrouble(t *testing.T) {
	p := mirrorcall.Progress{State: mirrorcall.Paused, Stopped: time.Hour,
		Problem: mirrorsource.Errorf(mirrorsource.Unreachable, "nobody answers")}
	partitions := slices.Repeat([]mirrorcall.Progress{p}, 500)
	for i := range partitions {
		partitions[i].Partition = kafka.PartitionIndex(i)
	}
	troubles := Summarize(statusOf(partitions, partitions)).Problems
	const want = "t0-0, t0-1, t0-2, t0-3 and 996 more: paused (unreachable): nobody answers; nothing was copied for 1h"
	if len(troubles) != 1 || troubles[0].Text != want || !slices.Equal(troubles[0].Topics, []string{"t0", "t1"}) {
		t.Errorf("%+v", troubles)
	}
}

func TestADeadSourceIsExpectedOnlyAfterAForcedPromotion(t *testing.T) {
	for phase, want := range map[string]string{"forced": "as expected after a forced promotion", "promoted": "Check the source"} {
		s := statusOf()
		s.Topics, s.Controller.Problem = []mirrorcall.Topic{{Name: "t0", Phase: phase}},
			mirrorsource.Errorf(mirrorsource.Unreachable, "nobody answers")
		if troubles := Summarize(s).Problems; len(troubles) != 1 || !strings.Contains(troubles[0].TextAndFix(), want) {
			t.Errorf("%s: %v", phase, troubles)
		}
	}
}

func TestCommandsForTheSourceAreNotAimedHere(t *testing.T) {
	const want = "`holdfast mirror remove old -b $1`, `holdfast txn list`"
	if got := WithTargetFlags("`holdfast mirror remove old`, `holdfast txn list`", "-b $1"); got != want {
		t.Error(got)
	}
}

func TestAPromotedTopicCountsItsAddedPartitions(t *testing.T) {
	for reported, want := range map[int]int{4: 4, 0: 2} { // An older broker reports no count.
		topic := mirrorcall.Topic{Phase: "promoted", Ends: []kafka.Offset{5, 5}, PartitionCount: reported}
		if got := totalsOf(topic).Partitions; got != want {
			t.Errorf("the broker reports %d partitions: got %d, want %d", reported, got, want)
		}
	}
}
