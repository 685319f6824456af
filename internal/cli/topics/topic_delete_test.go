package topics

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops/plan"
	"holdfast/internal/protocol/kafka"
)

func TestOutlook_ACrowdedDiskCountsIfTheTopicIsOnIt(t *testing.T) {
	keeping := reassignment.Deletions{KeptForMs: 5_400_000, Crowded: []kafka.BrokerID{4}}
	for _, c := range []struct {
		on            int32
		verdict, note string
	}{{3, "can be undone for 1h30m,", ""}, {4, "may be final", "broker 4 is fuller than"}} {
		verdict, note := undoOutcome(keeping, nil, false, []plan.TopicDeletion{{Brokers: []int32{1, c.on}}})
		if !strings.HasPrefix(verdict, c.verdict) || !strings.Contains(note, c.note) {
			t.Errorf("on broker %d: %q, %q", c.on, verdict, note)
		}
	}
}

func TestLasting_PromisesNothingOnACrowdedDisk(t *testing.T) {
	after := reassignment.Deletions{Crowded: []kafka.BrokerID{4}, Topics: []reassignment.DeletedTopic{{Topic: "a"}, {Topic: "b"}}}
	kept := stillKept(after, []plan.TopicDeletion{{Topic: "a", Brokers: []int32{1, 4}}, {Topic: "b", Brokers: []int32{1, 3}}})
	if len(kept) != 1 || kept[0].Topic != "b" {
		t.Errorf("kept: %v", kept)
	}
}
