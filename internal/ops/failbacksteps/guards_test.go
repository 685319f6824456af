package failbacksteps

import (
	"strings"
	"testing"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
)

// A failback copies what was written after the promotion, so it needs the offset at which each partition was promoted.
func TestUnfit_RefusesATopicWhoseEndsAtThePromotionAreUnknown(t *testing.T) {
	const allRights = -1
	both := clusterView{
		cluster: mirrorsource.Cluster{Topics: map[string]mirrorsource.Topic{"orders": {Partitions: make([]mirrorsource.Partition, 1)}}}}
	for _, c := range []struct {
		ends    []kafka.Offset
		refused bool
	}{{[]kafka.Offset{5}, false}, {[]kafka.Offset{kafka.NoOffset}, true}, {nil, true}} {
		topic := mirrorcall.Topic{Name: "orders", Ends: c.ends, Failback: mirrorcall.FailbackState{Epochs: []kafka.LeaderEpoch{1}}}
		why := Failback{}.unfit(&failbackSnapshot{here: both, there: both}, topic, allRights)
		if (why != nil) != c.refused || why != nil && why.Cause != failback.Diverged {
			t.Errorf("the ends %v: got the obstacle %v, want refused to be %t", c.ends, why, c.refused)
		}
	}
}

func TestFix_NamesTheLink(t *testing.T) {
	for cause := range fixes {
		if text := Fix("old", cause); strings.Contains(text, "NAME") || strings.HasSuffix(text, ".") {
			t.Errorf("%s: %q has a placeholder, or the full stop that the command adds", cause, text)
		}
	}
}

// A survey that has skipped missing offsets counts only if the same leader still reports that it has every tombstone.
func TestCheckUnchanged_RepeatsASurveyThatCompactionHasOvertaken(t *testing.T) {
	kept, refused := cutover.LocalLog{Compaction: failback.Superseded}, partitionPlan{obstacles: make([]failback.Obstacle, 1)}
	for name, c := range map[string]struct {
		before, after cutover.LocalLog
		found         partitionPlan
		repeats       bool
	}{
		"nothing has changed":           {kept, kept, partitionPlan{}, false},
		"a tombstone was removed":       {kept, cutover.LocalLog{Compaction: failback.Reaped}, partitionPlan{}, true},
		"another replica leads":         {kept, cutover.LocalLog{Compaction: failback.Superseded, Epoch: 1}, partitionPlan{}, true},
		"the first round made a hole":   {cutover.LocalLog{}, kept, refused, true},
		"the first round came too late": {cutover.LocalLog{}, kept, partitionPlan{}, false},
	} {
		if err := checkUnchanged(c.before, c.after, c.found); (err != nil) != c.repeats {
			t.Errorf("%s: %v", name, err)
		}
	}
}
