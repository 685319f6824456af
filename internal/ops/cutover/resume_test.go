package cutover

import (
	"slices"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/protocol/kafka"
)

// The source has deleted the records below 60. The mirror has them from 20 on, because of retention.groups.
func TestResume_AGroupKeepsTheRecordsThatOnlyTheMirrorHas(t *testing.T) {
	p := mirrorcall.Progress{State: mirrorcall.Copying, Start: 20, End: 100}
	here := topicSetOf([]mirrorcall.Topic{{Name: "t", Phase: "mirror", Partitions: []mirrorcall.Progress{p, p},
		Settings: map[string]string{config.GroupsKey: "g"}}})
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
		m.resume(here, logs, nil, mirrorsource.ByName([]mirrorsource.Group{{Name: "g", Commits: c.current}}), resumeOptions{})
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

// The leader of t-1 has not answered. The consumers of t-0 may start nevertheless, so that offset is still raised.
func TestToStarts_GuessesNoStartForALeaderThatHasNotAnswered(t *testing.T) {
	topics := []mirrorcall.Topic{{Name: "t", Phase: forcedPhase, Ends: []kafka.Offset{9, 9}}}
	topics[0].Failback.Epochs = []kafka.LeaderEpoch{1, 1}
	positions := []mirrorcall.GroupOffset{{Group: "g", Commit: mirrorsource.Commit{Topic: "t", Offset: 1}}}
	var committed []mirrorsource.Commit
	var causes []mirrorsource.Cause
	for _, m := range toStarts(positions, topics, leaderStatuses{at("t", 0): {LogStart: 3, HighWatermark: 9}}, nil) {
		if m.Error != nil {
			causes = append(causes, m.Error.Cause)
		} else {
			committed = append(committed, m.Offsets...)
		}
	}
	want := []mirrorsource.Commit{{Topic: "t", Offset: 3}}
	if !slices.Equal(committed, want) || !slices.Equal(causes, []mirrorsource.Cause{mirrorsource.NoLeader}) {
		t.Errorf("commits = %v, errors = %v; want %v, and one error for the missing leader", committed, causes, want)
	}
}

// The offset may be below the log start.
func TestToStarts_ReportsAnOffsetThatItCouldNotCheck(t *testing.T) {
	topics := []mirrorcall.Topic{{Name: "t", Phase: forcedPhase, Ends: []kafka.Offset{9}}}
	topics[0].Failback.Epochs = []kafka.LeaderEpoch{1}
	for isShare, want := range map[bool]int{false: 1, true: 0} {
		positions := []mirrorcall.GroupOffset{{Group: "g", Commit: mirrorsource.Commit{Topic: "t", Offset: 1, Share: isShare}}}
		got := toStarts(positions, topics, nil, nil)
		if len(got) != want || len(migrationObstacles(got)) != want {
			t.Errorf("share group = %v: migrations = %+v, want %d, with an error", isShare, got, want)
		}
	}
}

// The promoted topic may have been trimmed beyond the offset, and nothing would raise the offset later.
func TestResume_CommitsNoOffsetWithoutTheLogStart(t *testing.T) {
	here := topicSetOf([]mirrorcall.Topic{{Name: "t", Ends: []kafka.Offset{10}}})
	m := GroupMigration{Group: "g", Offsets: []mirrorsource.Commit{{Topic: "t", Offset: 4}}}
	m.resume(here, nil, nil, nil, resumeOptions{})
	if m.Error == nil || m.Error.Cause != mirrorsource.NoLeader {
		t.Errorf("migration = %+v, want an error for the missing leader", m)
	}
}

// The source has just deleted records, and the mirror follows only after the group has moved.
func TestResume_AMirrorThatFollowsATrimPassesNoOffset(t *testing.T) {
	const end, n = 4, 5
	for _, cause := range []mirrorcall.LossCause{mirrorcall.Skipped, mirrorcall.Unchecked, mirrorcall.Uncertain} {
		for i := range kafka.Offset(n * n * n * n * (n + 1)) {
			offset, localStart, sourceStart, lossFrom, current := i%n, i/n%n, i/n/n%n, i/n/n/n%n, i/n/n/n/n-1
			here := topicSetOf([]mirrorcall.Topic{{Name: "t", Phase: "mirror",
				Partitions: []mirrorcall.Progress{{State: mirrorcall.Copying, Start: localStart, End: end}},
				Losses:     []mirrorcall.Loss{{Cause: cause, From: lossFrom, To: end, State: "open"}}}})
			m := GroupMigration{Group: "g", Offsets: []mirrorsource.Commit{{Topic: "t", Offset: offset}}}
			m.resume(here, map[kafka.TopicPartition]mirror.Span{at("t", 0): {From: sourceStart, To: end}}, nil,
				groupsOf([]mirrorcall.GroupOffset{{Group: "g", Commit: mirrorsource.Commit{Topic: "t", Offset: current}}}), resumeOptions{})
			if cause == mirrorcall.Unchecked && offset > lossFrom {
				if m.Error == nil {
					t.Fatalf("migration = %+v, want a refusal, because `mirror accept` would let the mirror delete its offset", m)
				}
				continue
			}
			if m.Error != nil || len(m.Offsets) != 1 {
				t.Fatalf("migration = %+v, want one offset", m)
			}
			laterStart := max(localStart, sourceStart)
			if cause == mirrorcall.Unchecked {
				laterStart = max(localStart, min(sourceStart, lossFrom))
			}
			if got := max(current, m.Offsets[0].Offset); got < laterStart {
				t.Fatalf("%s from %d on, log start %d here and %d at the source: offset %d becomes %d, want at least %d",
					cause, lossFrom, localStart, sourceStart, offset, got, laterStart)
			}
		}
	}
}
