package node

import (
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func TestEvictionWatch_AWaitEndsWithProgress_AndTheDiskFillsAtItsRecentRate(t *testing.T) {
	var w evictionWatch
	stuck, busy, began := kafka.TopicIDPartition{Partition: 0}, kafka.TopicIDPartition{Partition: 1}, time.Unix(1000, 0)
	now := began
	for i := range int64(2 * spaceSamples) {
		now = began.Add(time.Duration(i) * time.Minute)
		w.sample(spaceSample{now, 149 - i}, map[kafka.TopicIDPartition]kafka.Offset{stuck: 5, busy: kafka.Offset(i)})
	}
	if w.waited(stuck, now) != now.Sub(began) || w.waited(busy, now) != 0 || w.fullIn() != 30*time.Minute || len(w.space) != spaceSamples {
		t.Errorf("waited %v and %v, full in %v", w.waited(stuck, now), w.waited(busy, now), w.fullIn())
	}
	if w.sample(spaceSample{now, 500}, nil); w.waited(stuck, now) != 0 || w.fullIn() != 0 {
		t.Errorf("after an eviction: waited %v, full in %v", w.waited(stuck, now), w.fullIn())
	}
	a := config.Archive{Interval: 15 * time.Minute, Settle: 2 * time.Minute}
	if late, soon := evictionWaitMax(a, time.Hour), evictionWaitMax(a, 10*time.Minute); late != 63*time.Minute || soon != time.Minute {
		t.Errorf("the limits are %v and %v", late, soon)
	}
}

func TestWaitText_KnowsOfEmptyPartitionsAndOutages(t *testing.T) {
	notUploaded := controller.Blocker{Cause: controller.NothingUploaded, Text: "not uploaded"}
	paused := controller.Blocker{Cause: controller.NeedsOperator, Text: "deletion is paused"}
	for _, c := range []struct {
		why                controller.Blocker
		isEmpty, isFailing bool
		want               string
	}{
		{notUploaded, true, true, ""},
		{notUploaded, false, false, notUploaded.Text},
		{paused, true, true, paused.Text},
		{controller.Blocker{}, false, true, ""},
		{notUploaded, false, true, "the leader cannot use the store (see `holdfast archive status`); " + notUploaded.Text},
	} {
		if got := waitText(c.why, c.isEmpty, c.isFailing); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
