package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

func TestSumQueues_AddsPartitions(t *testing.T) {
	measured := []sharepartitionsvc.PartitionStats{
		{Group: "a", Topic: "jobs", QueueFigures: wire.QueueFigures{Known: true, Waiting: 1, GivenUp: 2, Oldest: 4000}},
		{Group: "a", Topic: "jobs", QueueFigures: wire.QueueFigures{Known: true, Waiting: 3, Oldest: -1,
			Trouble: int8(wire.DeadLettersRefused)}},
		{Group: "b", Topic: "jobs", QueueFigures: wire.QueueFigures{Waiting: 9}},
	}
	all := sumShareMetrics(measured, time.UnixMilli(9000))
	want := []admin.ShareTopicMetrics{{Group: "a", Topic: "jobs", Stuck: 1, Waiting: 4, Dropped: 2, Oldest: 5 * time.Second,
		LacksAge: true, WaitingAtMost: true},
		{Group: "b", Topic: "jobs", Unknown: 1}}
	if !slices.Equal(all.List, want) {
		t.Errorf("sums = %+v, want %+v", all.List, want)
	}
}

func TestQueueChecks_WarnOfWhatLasts(t *testing.T) {
	stuck := func(group string, since time.Duration) sharepartitionsvc.Problem {
		return sharepartitionsvc.Problem{Group: group, Topic: "jobs", Kind: wire.DeadLettersRefused, Why: "it does not exist", For: since}
	}
	list := shareGroupChecks([]sharepartitionsvc.Problem{stuck("a", time.Minute), stuck("a", 30*time.Second), stuck("b", 29*time.Second)})
	if len(list) != 1 || list[0].Severity != finding.Warning {
		t.Fatalf("%+v", list)
	}
	for _, want := range []string{`"a"`, "2 partitions", "1m", "it does not exist", "holdfast group config get a"} {
		if !strings.Contains(list[0].Text, want) {
			t.Errorf("%q is missing: %s", want, list[0].Text)
		}
	}
	var many []sharepartitionsvc.Problem
	for i := range maxStuckChecks + 3 {
		many = append(many, stuck(fmt.Sprint(i), time.Hour))
	}
	if list := shareGroupChecks(many); len(list) != maxStuckChecks+1 || !strings.HasPrefix(list[maxStuckChecks].Text, "3 more") {
		t.Errorf("%+v", list)
	}
}
