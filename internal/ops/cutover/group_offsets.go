package cutover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// A migrated group commits offsets in a mirror, and the source does not have those offsets. If the mirror is
// deleted, either a new mirror or the source needs them. The deleted topic keeps the offsets until it is purged.

// groupOffsets returns the local committed offsets in the given topics of the link, or in all its topics if the
// list is empty. The result is sorted by group.
func (l Link) groupOffsets(ctx context.Context, topics []string) ([]mirrorcall.GroupOffset, error) {
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetGroupOffsets, Topics: topics})
	return a.GroupOffsets, err
}

// offsetsInDeleted returns the committed offsets that exist only in deleted mirrors of the given topics.
func (l Link) offsetsInDeleted(ctx context.Context, status mirrorcall.Status, topics []string) ([]mirrorcall.GroupOffset, error) {
	deleted := slices.DeleteFunc(slices.Clone(status.Deleted), func(name string) bool { return !slices.Contains(topics, name) })
	if len(deleted) == 0 {
		return nil, nil
	}
	all, err := l.groupOffsets(ctx, deleted)
	return slices.DeleteFunc(all, func(p mirrorcall.GroupOffset) bool { return !p.Deleted }), err
}

// stillAtSource keeps the committed offsets whose topic and partition the source still has. The offsets mean
// nothing in a recreated topic with the same name.
func stillAtSource(positions []mirrorcall.GroupOffset, cluster mirrorsource.Cluster) []mirrorcall.GroupOffset {
	return slices.DeleteFunc(positions, func(p mirrorcall.GroupOffset) bool {
		t, gone := cluster.Find("", p.Topic, p.SourceID)
		return gone != nil && (gone.Cause == mirrorsource.Missing || gone.Cause == mirrorsource.Recreated) ||
			gone == nil && int(p.Partition) >= len(t.Partitions)
	})
}

// planInheritance computes the offsets that groups inherit from deleted mirrors into new mirrors. It refuses a
// topic if one of its groups cannot get its offset, because running consumers would then read the new mirror from
// the start.
func (l Link) planInheritance(ctx context.Context, plan *CopyPlan) error {
	left, err := l.offsetsInDeleted(ctx, plan.status, slices.Concat(plan.NamesWith(ToCreate), plan.NamesWith(Exists)))
	if left = stillAtSource(left, plan.cluster); err != nil || len(left) == 0 {
		return err
	}
	there, err := l.snapshotSource(ctx, plan.status.Deleted)
	if err != nil {
		return err
	}
	active, err := l.activeHere(ctx)
	if err != nil {
		return err
	}
	reader, refused := map[string]string{}, map[string]*mirrorsource.Error{}
	for _, p := range left {
		if reader[p.Topic] == "" || active[p.Group] { // A refusal names one group, if possible one with members.
			reader[p.Topic] = p.Group
		}
	}
	for i, t := range plan.Topics {
		group, isRead := reader[t.Topic]
		untold := max(slices.Index(there.starts[t.Topic], resume.None), slices.Index(there.ends[t.Topic], resume.None))
		if isRead && active[group] {
			refused[t.Topic] = mirrorsource.Errorf(mirrorsource.HasMembers,
				"group %s has offsets in the deleted copy, and members; stop them, so that it keeps its offsets in the new one", group)
		} else if isRead && untold >= 0 {
			refused[t.Topic] = mirrorsource.Errorf(mirrorsource.NoLeader,
				"the source does not tell the end of partition %d, which the offset of group %s needs; start its brokers", untold, group)
		}
		if why := refused[t.Topic]; why != nil {
			plan.Topics[i].Result, plan.Topics[i].Error = Refused, why
		}
	}
	plan.inheritable = slices.DeleteFunc(left, func(p mirrorcall.GroupOffset) bool { return refused[p.Topic] != nil })
	plan.Groups = inherited(plan.inheritable, there, l.historiesOf(ctx, plan.inheritable))
	return nil
}

// checkInheritance compares the deleted mirrors with the source again, and fails if the planned offsets are no
// longer safe. The operator may have taken minutes to confirm the plan.
func (l Link) checkInheritance(ctx context.Context, plan *CopyPlan, done string) error {
	if len(plan.inheritable) == 0 {
		return nil
	}
	there, err := l.snapshotSource(ctx, plan.status.Deleted)
	if err != nil {
		return err
	}
	isSafe := func(planned, now mirrorsource.Commit) bool {
		return there.starts.Of(now.Topic, now.Partition) <= planned.Offset && planned.Offset <= now.Offset
	}
	if !slices.EqualFunc(plan.Groups, inherited(plan.inheritable, there, l.historiesOf(ctx, plan.inheritable)),
		func(planned, now GroupMigration) bool { return slices.EqualFunc(planned.Offsets, now.Offsets, isSafe) }) {
		return failure.WithFix(errors.New("the source has changed since it was compared with the deleted copies"),
			"%s. Run the command again.", done)
	}
	return nil
}

// expectInherited makes each new mirror verify, when it reaches the inherited offsets, that the source still has
// the same records below them.
func (l Link) expectInherited(ctx context.Context, migrations []GroupMigration) error {
	highest := map[kafka.TopicPartition]kafka.Offset{}
	for _, m := range migrations {
		isAtStart := map[kafka.TopicPartition]bool{}
		for _, c := range m.Changes {
			isAtStart[at(c.Topic, c.Partition)] = c.To > c.From
		}
		for _, x := range m.Offsets {
			if place := at(x.Topic, x.Partition); !isAtStart[place] {
				highest[place] = max(highest[place], x.Offset)
			}
		}
	}
	waits, err := l.await(ctx, func() (waits string, _ error) {
		maps.DeleteFunc(highest, func(place kafka.TopicPartition, to kafka.Offset) bool {
			call := mirrorcall.Call{Kind: mirrorcall.Expect, Topics: []string{place.Topic}, Partition: place.Partition, To: to}
			_, err := l.call(ctx, call)
			if err != nil { // the partition's leader may not know the new topic yet
				waits = fmt.Sprintf("%s: %v", place, err)
			}
			return err == nil
		})
		return waits, nil
	})
	if waits != "" {
		l.progressf("warning: if the source loses records during the copy, groups may skip others unnoticed in %s: %s",
			units.Plural(len(highest), "partition"), waits)
	}
	return err
}

// inherited computes the offsets that groups inherit from deleted mirrors. The new mirrors will have the source's logs, of
// which a group has also read everything below its offset at the source.
func inherited(left []mirrorcall.GroupOffset, there sourceSnapshot, known histories) []GroupMigration {
	limits, source := slices.Clone(left), mirrorsource.ByName(there.groups)
	for i, p := range left {
		limits[i].Offset = max(known.safeThere(p), source.OffsetAt(p.Group, p.Topic, p.Partition))
	}
	shared, count := groupsOf(limits), func(topic string) int { return len(there.starts[topic]) }
	return resumeLocal(left, count, func(group string, x mirrorsource.Commit) resume.Facts {
		return resume.Facts{Offset: x.Offset, Current: resume.None, Start: there.starts.Of(x.Topic, x.Partition),
			End: there.ends.Of(x.Topic, x.Partition), SharedBelow: shared.OffsetAt(group, x.Topic, x.Partition)}
	})
}

// uninherited returns an obstacle for each group whose offsets are still in a deleted mirror, because the command
// that mirrored the topic again was interrupted. Copying the source's offsets would rewind such a group.
func (l Link) uninherited(ctx context.Context, status mirrorcall.Status, topics []mirrorcall.Topic) (list []Obstacle) {
	left, err := l.offsetsInDeleted(ctx, status, namesOf(topics))
	if err != nil {
		return []Obstacle{obstacle(mirrorsource.Failed, "", "it is not known which offsets deleted mirrors hold: %v", err)}
	}
	here := topicSetOf(topics)
	for _, p := range left {
		if int(p.Partition) < len(here[p.Topic].Partitions) {
			list = append(list, obstacle(Uninherited, "group "+p.Group, "its offsets in %s still lie in a deleted copy", p.Topic))
		}
	}
	return slices.Compact(list)
}

// Lead describes a partition in which a group's committed offset is higher in this cluster than at the source.
type Lead struct {
	Group     string               `json:"group"`
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Here      kafka.Offset         `json:"here"`
	Source    kafka.Offset         `json:"source"` // the group's offset at the source, or NoOffset if it has none
	// Unverified is true if the source may have other records below the offset Here, so that the group must not get
	// that offset at the source.
	Unverified bool `json:"doubted,omitzero"`
	// Uncompared is true if Unverified is set only because the comparison with the source failed.
	Uncompared bool `json:"uncompared,omitzero"`
	Share      bool `json:"share,omitzero"`
	Deleted    bool `json:"deleted,omitzero"` // true if the offset is in a deleted mirror
	Running    bool `json:"running,omitzero"` // true if the group has members in this cluster
}

// Leads returns the local committed offsets that must be set at the source if the migration is abandoned. It
// ignores promoted topics, for which there is the failback.
func (l Link) Leads(ctx context.Context, topics TopicSelector) ([]Lead, error) {
	status, err := l.Status(ctx)
	if err != nil {
		return nil, err
	}
	all, err := l.groupOffsets(ctx, nil)
	if err != nil {
		return nil, err
	}
	here := topicSetOf(status.Topics)
	all = slices.DeleteFunc(all, func(p mirrorcall.GroupOffset) bool {
		t := here[p.Topic]
		return !topics.has(p.Topic, mirrorsource.Topic{}) || !p.Deleted && (!t.IsCopying() || t.Phase == standbyPhase)
	})
	if len(all) == 0 {
		return []Lead{}, nil
	}
	var there sourceSnapshot
	if there.cluster, err = l.cluster(ctx); err != nil {
		return nil, err
	}
	if there.groups, err = l.groups(ctx, nil); err != nil {
		return nil, err
	}
	active, err := l.activeHere(ctx)
	if err != nil {
		return nil, err
	}
	all, source := stillAtSource(all, there.cluster), mirrorsource.ByName(there.groups)
	isBehind := func(p mirrorcall.GroupOffset) bool { return p.Offset <= source.OffsetAt(p.Group, p.Topic, p.Partition) }
	return leadsOf(all, source, active, l.historiesOf(ctx, slices.DeleteFunc(slices.Clone(all), isBehind)))
}

func leadsOf(positions []mirrorcall.GroupOffset, there mirrorsource.GroupIndex, active map[string]bool, known histories) ([]Lead, error) {
	leads := []Lead{}
	for _, p := range positions {
		if why := (topicSet{p.Topic: {Name: p.Topic}}).unknown(there[p.Group]); why != nil {
			return nil, failure.WithFix(fmt.Errorf("group %s: %w", display.Clean(p.Group), why),
				"Stop the group at the source, and ask again.")
		}
		x := Lead{Group: p.Group, Topic: p.Topic, Partition: p.Partition, Here: p.Offset, Share: p.Share, Deleted: p.Deleted,
			Source: there.OffsetAt(p.Group, p.Topic, p.Partition), Running: active[p.Group]}
		if x.Here > x.Source {
			x.Unverified = x.Here > known.safeThere(p)
			x.Uncompared = x.Unverified && known.of(p).uncompared() != nil
			leads = append(leads, x)
		}
	}
	return leads, nil
}

// checkNothingLeft refuses to remove a link whose deleted mirrors hold committed offsets that the source lacks,
// because those offsets could not be queried afterwards.
func (l Link) checkNothingLeft(ctx context.Context, status mirrorcall.Status) error {
	if len(status.Deleted) == 0 {
		return nil
	}
	fix := fmt.Sprintf("`%s` shows them, and how to set them at the source. If nobody needs them, `%s`.",
		shell.Holdfast("mirror offsets", l.Name), shell.Holdfast("topic purge", status.Deleted...))
	leads, err := l.Leads(ctx, TopicSelector{})
	if err != nil {
		return failure.WithFix(fmt.Errorf("deleted mirrors may hold offsets that the source needs: %s", err.Error()), "%s", fix)
	}
	var groups []string
	for _, x := range leads {
		if !x.Unverified || x.Uncompared {
			groups = append(groups, x.Group)
		}
	}
	if len(groups) == 0 {
		return nil
	}
	return failure.WithFix(fmt.Errorf("deleted mirrors hold offsets that the source lacks, of these groups: %s",
		display.Clean(display.SomeNames(slices.Compact(groups)))), "%s", fix)
}
