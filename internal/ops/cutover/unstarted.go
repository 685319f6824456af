package cutover

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
)

// A migrated consumer group begins at the log start of each partition of its topics in which it has no offset in
// either cluster. mirrorsource.Unstarted says why.

// awaitedStart returns why the log start offset of such a partition is not known yet, or nil. `ends` holds the source's
// end offsets.
func (c topicSet) awaitedStart(g mirrorsource.Group, ends mirrorsource.Offsets) *mirrorsource.Error {
	for _, x := range mirrorsource.Unstarted(c.commitsOf(g), func(topic string) int { return len(ends[topic]) }) {
		t := c[x.Topic]
		if !t.IsCopying() {
			continue
		}
		if int(x.Partition) >= len(t.Partitions) {
			return errNoStart(x)
		}
		p := t.Partitions[x.Partition]
		if p.State == mirrorcall.Unknown || p.End <= p.Start && p.End < ends.Of(x.Topic, x.Partition) && p.State != mirrorcall.Diverged {
			return errNoStart(x)
		}
	}
	return nil
}

func errNoStart(x kafka.TopicPartition) *mirrorsource.Error {
	return mirrorsource.Errorf(mirrorsource.NoLeader, "it must begin at the start of %s, which has no leader, or is not copied yet", x)
}

// addUnstarted adds the log start offsets to the migrations. It leaves out the groups that have members in this
// cluster, because these members have chosen their positions already.
func (l Link) addUnstarted(ctx context.Context, here topicSet, migrations []GroupMigration, active map[string]bool) error {
	due, topics := make([][]kafka.TopicPartition, len(migrations)), map[string]bool{}
	for i, m := range migrations {
		if m.Error == nil && !active[m.Group] {
			due[i] = here.unstarted(m)
		}
		for _, x := range due[i] {
			topics[x.Topic] = true
		}
	}
	if len(topics) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(topics))
	local, err := l.groupOffsets(ctx, names)
	if err != nil {
		return err
	}
	type place struct {
		group     string
		partition kafka.TopicPartition
	}
	hasOffset := map[place]bool{}
	for _, x := range local {
		if !x.Deleted {
			hasOffset[place{x.Group, at(x.Topic, x.Partition)}] = true
		}
	}
	logs, err := l.logRanges(ctx, here, names)
	if err != nil {
		return err
	}
	for i := range migrations {
		m := &migrations[i]
		m.beginAtStarts(slices.DeleteFunc(due[i], func(x kafka.TopicPartition) bool { return hasOffset[place{m.Group, x}] }), logs)
	}
	return nil
}

// unstarted returns the local partitions of a migration's topics in which the group has no offset at the source. They
// include the partitions that were added after a promotion.
func (c topicSet) unstarted(m GroupMigration) []kafka.TopicPartition {
	all := mirrorsource.Unstarted(m.Offsets, func(topic string) int {
		t := c[topic]
		return max(len(t.Partitions), len(t.Ends), len(t.Failback.Epochs))
	})
	return slices.DeleteFunc(all, func(x kafka.TopicPartition) bool {
		return slices.ContainsFunc(m.Changes, func(c Change) bool { return c.Kind == NoPartition && at(c.Topic, c.Partition) == x })
	})
}

// logRange holds the offsets [start, end) of a partition's records.
type logRange struct{ start, end kafka.Offset }

// logRanges returns the ranges of the topics' local partitions. A partition whose log start is not known has no entry.
// In a mirror, the start is at least the source's, because the mirror is about to delete the records below that offset.
func (l Link) logRanges(ctx context.Context, here topicSet, topics []string) (map[kafka.TopicPartition]logRange, error) {
	mirrors := slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return !here[name].IsCopying() })
	starts, err := l.offsets(ctx, mirrors, mirrorsource.Start)
	if err != nil {
		return nil, err
	}
	logs := map[kafka.TopicPartition]logRange{}
	for _, name := range mirrors {
		for _, p := range here[name].Partitions {
			if start := starts.Of(name, p.Partition); p.State != mirrorcall.Unknown && start != kafka.NoOffset && start <= p.End {
				logs[at(name, p.Partition)] = logRange{max(start, p.Start), max(p.End, p.SourceEnd)}
			}
		}
	}
	promoted := slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return here[name].IsCopying() })
	if len(promoted) == 0 {
		return logs, nil
	}
	endpoints, err := ops.ListAdminEndpoints(ctx, l.Conn)
	if err != nil {
		return nil, fmt.Errorf("read the log start offsets of the promoted topics: %w", err)
	}
	leaders, _ := readLeaders(ctx, endpoints, promoted)
	for x, p := range leaders {
		logs[x] = logRange{p.LogStart, p.HighWatermark}
	}
	return logs, nil
}

// beginAtStarts gives the group the log start offsets of the partitions, and reports each partition that has records.
func (m *GroupMigration) beginAtStarts(partitions []kafka.TopicPartition, logs map[kafka.TopicPartition]logRange) {
	for _, x := range partitions {
		log, isKnown := logs[x]
		if !isKnown {
			m.Error = errNoStart(x)
			return
		}
		m.Offsets = append(m.Offsets, mirrorsource.Commit{Topic: x.Topic, Partition: x.Partition, Offset: log.start})
		if log.end > log.start {
			m.Changes = append(m.Changes, Change{Kind: Unstarted, Topic: x.Topic, Partition: x.Partition, From: kafka.NoOffset,
				To: log.start})
		}
	}
	slices.SortFunc(m.Offsets, byPartition)
}
