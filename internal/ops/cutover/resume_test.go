package cutover

import (
	"slices"
	"testing"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/protocol/kafka"
)

// The source has deleted the records below 60. The mirror has them from 20 on, as with retention.groups or deletion.paused.
func TestResume_AGroupKeepsTheRecordsThatOnlyTheMirrorHas(t *testing.T) {
	p := mirrorcall.Progress{State: mirrorcall.Copying, Start: 20, End: 100}
	here := topicSetOf([]mirrorcall.Topic{{Name: "t", Phase: "mirror", Partitions: []mirrorcall.Progress{p, p}}})
	logs := map[kafka.TopicPartition]mirror.Span{at("t", 0): {From: 60, To: 100}, at("t", 1): {From: 60, To: 100}}
	commits := func(offsets ...kafka.Offset) (list []mirrorsource.Commit) {
		for i, offset := range offsets {
			list = append(list, mirrorsource.Commit{Topic: "t", Partition: kafka.PartitionIndex(i), Offset: offset})
		}
		return list
	}
	for name, c := range map[string]struct{ source, current, want []mirrorsource.Commit }{
		"not migrated yet":         {commits(30), nil, commits(30, 60)},
		"migrated earlier":         {commits(30), commits(50, 50), commits(30)},
		"below the mirror's start": {commits(10), nil, commits(20, 60)},
	} {
		m := GroupMigration{Group: "g", Offsets: c.source}
		m.resume(here, logs, nil, mirrorsource.ByName([]mirrorsource.Group{{Name: "g", Commits: c.current}}), false)
		if m.Error != nil || !slices.Equal(m.Offsets, c.want) {
			t.Errorf("%s: offsets = %v, %v, want %v", name, m.Offsets, m.Error, c.want)
		}
	}
}

func TestToStarts_LeavesTheMissingOffsetsOfARunningGroupAlone(t *testing.T) {
	topics := []mirrorcall.Topic{{Name: "t", Phase: "mirror", Partitions: []mirrorcall.Progress{{End: 9}, {Partition: 1, End: 9}}}}
	logs := leaderStatuses{at("t", 0): {LogStart: 3, HighWatermark: 9}, at("t", 1): {LogStart: 3, HighWatermark: 9}}
	raised, unstarted := Change{resume.Raised, "t", 0, 1, 3}, Change{resume.Unstarted, "t", 1, resume.None, 3}
	for isRunning, want := range map[bool][]Change{false: {raised, unstarted}, true: {raised}} {
		positions := []mirrorcall.GroupOffset{{Group: "g", Commit: mirrorsource.Commit{Topic: "t", Offset: 1}}}
		got := toStarts(positions, topics, logs, map[string]bool{"g": isRunning})
		if len(got) != 1 || got[0].Error != nil || !slices.Equal(got[0].Changes, want) {
			t.Errorf("running = %v: migrations = %+v, want the changes %v", isRunning, got, want)
		}
	}
}
