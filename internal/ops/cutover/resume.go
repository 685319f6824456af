package cutover

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
)

// decide asks where the group resumes in x's partition, and adds the result to the migration's Offsets, Changes or Error.
// Offsets also gets an offset that the group has already reached. The coordinator does not commit that one, but reports
// whether the group is further here, or has other metadata.
func (m *GroupMigration) decide(x mirrorsource.Commit, f resume.Facts) {
	step := resume.Decide(f)
	switch step.Action {
	case resume.Wait:
		m.Error = cmp.Or(m.Error, errNoStart(x))
	case resume.Refuse:
		m.Error = cmp.Or(m.Error, errMembersHere)
	case resume.Commit:
		m.Raised++
	}
	if x.Offset == resume.None {
		x.Offset = f.Current
	}
	if step.Why == resume.Unproven { // The coordinator lowers the offset to the end of the log by itself.
		m.Changes = append(m.Changes, Change{step.Why, x.Topic, x.Partition, x.Offset, min(f.Current, f.End)})
	} else if step.Why != "" {
		m.Changes = append(m.Changes, Change{step.Why, x.Topic, x.Partition, x.Offset, step.To})
	}
	if step.To != resume.None && !f.IsStandby { // Sync rounds commit a standby's offsets.
		x.Offset = step.To
		m.Offsets = append(m.Offsets, x)
	}
}

func errNoStart(x mirrorsource.Commit) *mirrorsource.Error {
	return mirrorsource.Errorf(mirrorsource.NoLeader, "it needs the start of %s, which has no leader that answers, or is not copied yet",
		at(x.Topic, x.Partition))
}

// groupsOf collects local offsets by group.
func groupsOf(positions []mirrorcall.GroupOffset) mirrorsource.GroupIndex {
	groups := map[string]mirrorsource.Group{}
	for _, p := range positions {
		groups[p.Group] = mirrorsource.Group{Name: p.Group, Commits: append(groups[p.Group].Commits, p.Commit)}
	}
	return mirrorsource.ByName(slices.Collect(maps.Values(groups)))
}

// resumeLocal returns the migrations of the groups that have the local offsets `positions`. A group's error is a
// migration of its own, so that the group still gets its offsets in the other partitions.
func resumeLocal(positions []mirrorcall.GroupOffset, count func(topic string) int,
	factsOf func(group string, x mirrorsource.Commit) resume.Facts) (migrations []GroupMigration) {
	for _, g := range slices.SortedFunc(maps.Values(groupsOf(positions)), byName) {
		m := GroupMigration{Group: g.Name, Offsets: []mirrorsource.Commit{}}
		for _, x := range resume.WithMissing(g.Commits, count) {
			m.decide(x, factsOf(g.Name, x))
		}
		failed := GroupMigration{Group: g.Name, Offsets: []mirrorsource.Commit{}, Error: m.Error}
		m.Error = nil
		migrations = append(migrations, failed, m)
	}
	return slices.DeleteFunc(migrations, GroupMigration.isEmpty)
}

func (m GroupMigration) isEmpty() bool { return m.Error == nil && len(m.Offsets)+len(m.Changes) == 0 }

// partitionCount includes the partitions that were added after a promotion.
func (c topicSet) partitionCount(name string) int {
	return max(len(c[name].Partitions), len(c[name].Failback.Epochs))
}

// resumeGroups replaces the source's offsets in the migrations that have no error by those at which the groups resume here.
// Only promoted topics are compared with the source again. A mirror has passed its own divergence check, but a promoted
// topic's late records may not have been detected yet.
func (l Link) resumeGroups(ctx context.Context, status mirrorcall.Status, migrations []GroupMigration, active map[string]bool) error {
	var names []string
	var all []*history
	here, traced := topicSetOf(status.Topics), map[kafka.TopicPartition]*history{}
	for _, m := range migrations {
		for _, x := range m.Offsets {
			t, place := here[x.Topic], at(x.Topic, x.Partition)
			names = append(names, x.Topic)
			if m.Error == nil && !t.IsCopying() && here.end(x) != resume.None && traced[place] == nil {
				traced[place] = historyOf(t, x.Partition)
				all = append(all, traced[place])
			}
		}
	}
	if len(names) == 0 {
		return nil
	}
	l.trace(ctx, all)
	local, err := l.groupOffsets(ctx, here.among(names))
	logs, noLogs := l.logRanges(ctx, here, here.among(names))
	current := groupsOf(slices.DeleteFunc(local, func(p mirrorcall.GroupOffset) bool { return p.Deleted }))
	hidden, noTopics := l.hiddenTopic(ctx, status.Topics)
	for i, m := range migrations {
		if migrations[i].Error = cmp.Or(m.Error, hidden); migrations[i].Error == nil {
			migrations[i].resume(here, logs, traced, current, resumeOptions{hasMembers: active[m.Group], isPaused: status.Paused})
		}
	}
	return cmp.Or(err, noLogs, noTopics)
}

// hiddenTopic reports a topic that the link's user may not describe, unless a planned promotion has copied its offsets.
// The source leaves such a topic out of every group's offsets without an error, so any group may lack some.
func (l Link) hiddenTopic(ctx context.Context, topics []mirrorcall.Topic) (*mirrorsource.Error, error) {
	hasOffsets := func(t mirrorcall.Topic) bool { return !t.IsCopying() && t.Phase != forcedPhase }
	names := namesOf(slices.DeleteFunc(slices.Clone(topics), hasOffsets))
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetTopics, Topics: names})
	for _, name := range names {
		if why := a.Cluster.Topics[name].Error; why != nil && why.Cause == mirrorsource.Forbidden {
			return mirrorsource.Errorf(why.Cause, "the source hides any offsets that it has in %s; "+
				"let the link's user describe that topic", name), nil
		}
	}
	return nil, err
}

type resumeOptions struct{ hasMembers, isPaused bool } // whether the group runs here, and whether deletion.paused is set here

func (m *GroupMigration) resume(here topicSet, logs map[kafka.TopicPartition]mirror.Span, traced map[kafka.TopicPartition]*history,
	current mirrorsource.GroupIndex, o resumeOptions) {
	all := resume.WithMissing(m.Offsets, here.partitionCount)
	m.Offsets = []mirrorsource.Commit{}
	for _, x := range all {
		place, isStandby := at(x.Topic, x.Partition), here[x.Topic].Phase == standbyPhase
		log, isKnown := logs[place]
		f := resume.Facts{Offset: x.Offset, Current: current.OffsetAt(m.Group, x.Topic, x.Partition), Start: resume.None, End: here.end(x),
			SharedBelow: divergedFrom(here[x.Topic], x.Partition), IsStandby: isStandby, HasMembers: o.hasMembers && !isStandby}
		if t := here[x.Topic]; isKnown && t.IsCopying() {
			isHeld := o.isPaused || t.Settings[config.GroupsKey] != ""
			// Of the records that may differ from the source's, a mirror keeps only the unchecked ones.
			t.Losses = slices.DeleteFunc(slices.Clone(t.Losses), func(r mirrorcall.Loss) bool { return r.Cause != mirrorcall.Unchecked })
			f.Start = f.MirrorStart(t.Partitions[x.Partition].Start, log.From, divergedFrom(t, x.Partition), isHeld)
			if !isStandby && x.Offset > divergedFrom(t, x.Partition) { // `mirror accept` would put a lowered offset out of range.
				m.Error = cmp.Or(m.Error, mirrorsource.Errorf(mirrorstatus.UncheckedRecords, "%s has unchecked records, which "+
					"`mirror losses` lists; first run `mirror accept`, or promote the topic with --force", place))
			}
		} else if isKnown {
			f.Start = log.From
		}
		if x.Offset == resume.None {
			f.End = log.To
		} else if h := traced[place]; h != nil {
			f.SharedBelow, m.Error = min(f.SharedBelow, h.safeHere()), cmp.Or(m.Error, h.uncompared())
		}
		if x.Offset != resume.None || !isStandby { // The sync rounds report a standby's missing offsets.
			m.decide(x, f)
		}
	}
}

// logRanges returns the ranges of the topics' local partitions. A partition whose log start is not known has no entry.
// The range of a mirror begins at the source's log start offset.
func (l Link) logRanges(ctx context.Context, here topicSet, topics []string) (map[kafka.TopicPartition]mirror.Span, error) {
	logs := map[kafka.TopicPartition]mirror.Span{}
	mirrors := slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return !here[name].IsCopying() })
	promoted := slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return here[name].IsCopying() })
	if len(promoted) > 0 {
		endpoints, _ := ops.ListAdminEndpoints(ctx, l.Conn) // On an error, no leader reports its log.
		leaders, _ := readLeaders(ctx, endpoints, promoted)
		for x, p := range leaders {
			logs[x] = mirror.Span{From: p.LogStart, To: p.HighWatermark}
		}
	}
	starts, err := l.offsets(ctx, mirrors, mirrorsource.Start)
	for _, name := range mirrors {
		for _, p := range here[name].Partitions {
			start := starts.Of(name, p.Partition)
			if p.State != mirrorcall.Unknown && start != kafka.NoOffset && start <= p.End {
				logs[at(name, p.Partition)] = mirror.Span{From: start, To: max(p.End, p.SourceEnd)}
			}
		}
	}
	return logs, err
}
