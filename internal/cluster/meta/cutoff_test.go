package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func cutOffAt(hour int) *meta.CutOff {
	return &meta.CutOff{ID: topicID(1), At: kafka.Timestamp(hour) * 3600_000, Partitions: []meta.LogBounds{{Start: 3, End: 300}}}
}

func TestCutOff_Golden(t *testing.T) {
	golden(t, "cut-off", map[string]meta.Record{"cut-off": cutOffAt(500_000),
		"retired-named": &meta.Retired{ID: topicID(1), Since: 7, Name: "orders"}})
}

func TestCutOff_TheLastOfEachDayIsKept(t *testing.T) {
	i, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelRelease080 - 1},
		&meta.TopicRecord{ID: topicID(1), Name: "a"}, newPartition(topicID(1), 0))
	if _, _, err := i.Apply(2, []meta.Record{cutOffAt(1)}); err == nil {
		t.Error("the record is applied below its level")
	}
	i, _ = mustApply(t, i, 2, &meta.FeatureLevelRecord{Level: meta.LevelRelease080})
	const days = meta.CutOffsMax + 2
	for hour := 0; hour < 24*days; hour += 12 {
		i, _ = mustApply(t, i, i.Offset()+1, cutOffAt(hour))
	}
	restored, _ := mustApply(t, meta.Empty(), i.Offset(), i.Records()...)
	for asked, want := range map[int]int{0: 2*24 + 12, 5 * 24: 5*24 + 12, 5*24 + 12: 5*24 + 12, 5*24 + 13: 6*24 + 12} {
		if got := restored.TopicByName("a").CutOffFrom(cutOffAt(asked).At); got == nil || got.At != cutOffAt(want).At {
			t.Errorf("for hour %d, got the cut-off %+v, want that of hour %d", asked, got, want)
		}
	}
	if got := restored.TopicByName("a").CutOffFrom(cutOffAt(24 * days).At); got != nil {
		t.Errorf("after the last cut-off, got %+v, want none", got)
	}
}
