package failback_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// The group fails back with "back", and also reads "t". Both clusters are known to have the same records below `safe`.
func TestGroups_NoOffsetStaysBelowTheSourcesStart(t *testing.T) {
	const none = kafka.NoOffset
	for name, c := range map[string]struct {
		state           failback.TopicState
		here, was, safe kafka.Offset
		starts          []kafka.Offset
		want            string
	}{
		"unchanged in a topic that stays": {failback.Stays, 2, 2, 20, []kafka.Offset{6}, "t-0=6"},
		"unchanged in a mirror":           {failback.Mirrored, 2, 2, 20, []kafka.Offset{6}, "t-0=6"},
		"unchanged and usable":            {failback.Stays, 8, 8, 20, []kafka.Offset{6}, ""},
		"missing beside an unchanged one": {failback.Stays, 8, 8, 20, []kafka.Offset{6, 3}, "t-1=3"},
		"changed":                         {failback.Stays, 4, 2, 20, []kafka.Offset{6}, "t-0=6"},
		"the comparison has failed":       {failback.Mirrored, 8, none, 0, []kafka.Offset{6}, "t-0=6 unverified=6"},
		"changed, and no start is known":  {failback.Mirrored, 8, none, 0, []kafka.Offset{none}, "no-leader"},
		"unchanged, and none is known":    {failback.Stays, 2, 2, 20, []kafka.Offset{none}, "no-leader"},
		"the source has other records":    {failback.Differs, 2, 2, 0, []kafka.Offset{6}, ""},
		"it has failed back earlier":      {failback.FailedBack, 2, 2, 0, []kafka.Offset{6}, ""},
	} {
		has := func(offset kafka.Offset) []mirrorsource.Group {
			commits := []mirrorsource.Commit{{Topic: "back", Offset: 1}, {Topic: "t", Offset: offset}}
			return []mirrorsource.Group{{Name: "g", Commits: commits}}
		}
		g := failback.Groups{Here: has(c.here), There: has(c.was), Shared: mirrorsource.Offsets{"back": {9}, "t": {20, 20}},
			Topics: map[string]failback.TopicState{"back": failback.FailsBack, "t": c.state}}
		if len(g.OutsidePartitions(g.Choose().Resets)) > 0 { // The command compares only these partitions with the source.
			g.Safe = map[kafka.TopicPartition]kafka.Offset{{Topic: "t"}: c.safe}
		}
		resets, starts := g.Choose().Resets, mirrorsource.Offsets{}
		for _, topic := range g.StartTopics(resets) {
			starts[topic] = mirrorsource.Offsets{"back": {0}, "t": c.starts}[topic]
		}
		var got []string
		err := g.AddStarts(resets, starts)
		for _, x := range append(resets[0].Due(), resets[0].Starts...) {
			got = append(got, fmt.Sprintf("%s-%d=%d", x.Topic, x.Partition, x.There))
		}
		for _, x := range resets[0].Unverified {
			got = append(got, fmt.Sprintf("unverified=%d", x.There))
		}
		if err != nil {
			got = []string{string(mirrorsource.ErrorOf(err).Cause)}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// The source has deleted its whole log. No obstacle stops a group that is lower if only markers or gaps lie in between.
func TestSurvey_MatchesNoOffsetBelowTheSourcesStart(t *testing.T) {
	p := partitionOf(copied(t).write(nil, "a"), copied(t))
	p.There.Start = 2
	s, err := p.Survey(failback.Limits{BatchBytes: 1000}, []kafka.Offset{1})
	if err != nil || s.Matches[1] != 2 {
		t.Errorf("matches = %v, %v; want 2 for offset 1", s.Matches, err)
	}
}
