package cutover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/listing"
)

// GroupMigration is the plan or the result of copying one group's committed offsets to this cluster.
type GroupMigration struct {
	Group string `json:"group"`
	// Offsets holds the offsets to commit. An offset is skipped if the group already has the same or a higher one
	// locally. Raised counts the offsets that are not skipped.
	Offsets []mirrorsource.Commit `json:"offsets"`
	Raised  int                   `json:"raised"`
	// Higher holds the group's local offsets that are already higher than the source's, and are kept.
	Higher []mirrorsource.Commit `json:"higher,omitzero"`
	// Left names the topics in which the group has offsets at the source that are not copied, because the topic or
	// the partition has no mirror.
	Left []string `json:"left,omitzero"`
	// Changes lists every offset that is adjusted or dropped instead of being copied unchanged.
	Changes []Change `json:"changes,omitzero"`
	// Settings is the result of copying the group's settings. It is nil if the group has none to copy, and in a
	// promotion, where PromotionPlan.Settings holds the results.
	Settings *mirrorcall.SettingsResult `json:"settings,omitzero"`
	// Redelivery says which jobs a share group gets again. It is empty in a promotion, where
	// PromotionPlan.Redeliveries holds the results.
	Redelivery mirrorsource.Redelivery `json:"redelivery,omitzero"`
	Share      bool                    `json:"share,omitzero"`
	Error      *mirrorsource.Error     `json:"error,omitzero"`
}

// Change describes one committed offset that is adjusted or dropped during a migration.
type Change struct {
	Kind      resume.Reason        `json:"kind"`
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	From      kafka.Offset         `json:"from"`
	To        kafka.Offset         `json:"to"` // NoOffset if the group gets no offset in this partition
}

var changeTexts = map[resume.Reason]string{
	resume.Limited:    "offset %d becomes %d, where the source's records end here",
	resume.Raised:     "offset %d is raised to %d, the start of the log; the records between them are gone",
	resume.LeftOut:    "offset %[1]d is left out, because the partition is not copied; auto.offset.reset decides there",
	resume.NoMetadata: "offset %[1]d is here already, and keeps the metadata that it has here; that of the source is dropped",
	resume.Diverged:   "offset %d becomes %d, because the two sides may have different records between them",
	resume.Unproven: "offset %d is from an earlier copy, and the group goes on at %d. If the source has lost records since, the group " +
		"skips those that took their place: to be sure, `group seek` it to the start",
	resume.Unstarted: "the group has no offset, and reads the partition from its start here, offset %[2]d, unless it is running",
}

// String describes the change in one line.
func (c Change) String() string {
	return fmt.Sprintf("%s: %s", at(c.Topic, c.Partition), fmt.Sprintf(changeTexts[c.Kind], c.From, c.To))
}

func byName(a, b mirrorsource.Group) int { return strings.Compare(a.Name, b.Name) }

// topicSet holds some of a link's topics, keyed by name.
type topicSet map[string]mirrorcall.Topic

func topicSetOf(topics []mirrorcall.Topic) topicSet {
	c := topicSet{}
	for _, t := range topics {
		c[t.Name] = t
	}
	return c
}

// commitsOf returns the group's committed offsets in the set's topics, sorted by topic and partition. It never returns nil.
func (c topicSet) commitsOf(g mirrorsource.Group) []mirrorsource.Commit {
	commits := append([]mirrorsource.Commit{}, g.Commits...)
	slices.SortFunc(commits, mirrorsource.ByPartition)
	return slices.DeleteFunc(commits, func(x mirrorsource.Commit) bool { return c[x.Topic].Name == "" })
}

// among returns the given topic names that are in the set, sorted and without duplicates.
func (c topicSet) among(names []string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool { return c[name].Name == "" })
}

// topicsOf returns all topics in which a group has committed or pending offsets, or to which its members subscribe.
func topicsOf(g mirrorsource.Group) []string {
	names := slices.Concat(g.Pending, g.Subscribed, g.ShareMemberTopics)
	for _, x := range g.Commits {
		names = append(names, x.Topic)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// unknown returns why a group's offsets in the set's topics are unknown, or nil if they are known. Offsets that are
// pending in other topics do not matter.
func (c topicSet) unknown(g mirrorsource.Group) *mirrorsource.Error {
	switch pending := c.among(g.Pending); {
	case len(pending) > 0:
		return mirrorsource.Errorf(mirrorstatus.OpenTransaction, "an open transaction at the source has offsets of it in %s", pending[0])
	case len(g.Pending) > 0:
		return nil
	}
	return g.Error
}

// areReadBy reports whether members of a consumer group may be reading the set's topics. The members' subscriptions
// decide if they are known, because committed offsets may be long outdated.
func (c topicSet) areReadBy(g mirrorsource.Group) bool {
	if len(g.Subscribed) > 0 {
		return len(c.among(g.Subscribed)) > 0
	}
	return g.Members > 0 && len(c.commitsOf(g)) > 0
}

// end returns the local offset at which the records copied from the source end in x's partition, or NoOffset. After
// a promotion, higher offsets hold other records than at the source.
func (c topicSet) end(x mirrorsource.Commit) kafka.Offset {
	switch t := c[x.Topic]; {
	case x.Partition < 0:
	case int(x.Partition) < len(t.Partitions):
		return t.Partitions[x.Partition].End
	case int(x.Partition) < len(t.Ends):
		return t.Ends[x.Partition]
	}
	return kafka.NoOffset
}

// migrationOf returns a group's migration with the source's offsets, which resumeGroups then adjusts.
func (c topicSet) migrationOf(g mirrorsource.Group) GroupMigration {
	m := GroupMigration{Group: g.Name, Offsets: c.commitsOf(g), Share: g.IsShare()}
	for _, x := range g.Commits {
		if c[x.Topic].Name == "" || c.end(x) == kafka.NoOffset {
			m.Left = append(m.Left, x.Topic)
		}
	}
	m.Left = slices.Compact(slices.Sorted(slices.Values(m.Left)))
	return m
}

// behind returns why the mirrors do not yet have all records that the group has consumed, or nil if they do. The
// group's offsets were read `ago` before the mirrors' status was requested. The source's end offsets `ends` were
// read after the group's offsets.
func (c topicSet) behind(g mirrorsource.Group, ends mirrorsource.Offsets, ago time.Duration) *mirrorsource.Error {
	for _, x := range resume.WithMissing(c.commitsOf(g), func(topic string) int { return len(ends[topic]) }) {
		t, end := c[x.Topic], ends.Of(x.Topic, x.Partition)
		switch {
		case !t.IsCopying():
		case x.Offset == resume.None && (int(x.Partition) >= len(t.Partitions) || !hasStart(t.Partitions[x.Partition], end)):
			return errNoStart(x)
		case x.Offset == resume.None:
		case end == kafka.NoOffset || int(x.Partition) >= len(t.Partitions):
			return mirrorsource.Errorf(mirrorsource.NoLeader, "%s has no leader at the source, or is not copied yet",
				at(x.Topic, x.Partition))
		case !t.Partitions[x.Partition].HasReached(min(x.Offset, end), ago):
			why := lagOf(t.Partitions[x.Partition], min(x.Offset, end))
			return mirrorsource.Errorf(why.Cause, "%s: %s", at(x.Topic, x.Partition), why.Text)
		}
	}
	return nil
}

// hasStart reports whether a mirror's log start offset is known. `end` is the source's end offset.
func hasStart(p mirrorcall.Progress, end kafka.Offset) bool {
	return p.State != mirrorcall.Unknown && (p.End > p.Start || p.End >= end || p.State == mirrorcall.Diverged)
}

// whyNotMigratable returns why a group's offsets cannot be copied no matter how long the command waits, or nil if
// they can.
func (c topicSet) whyNotMigratable(g mirrorsource.Group, membersHere bool) *mirrorsource.Error {
	commits := c.commitsOf(g)
	standby := slices.IndexFunc(commits, func(x mirrorsource.Commit) bool { return c[x.Topic].Phase == standbyPhase })
	closed := slices.IndexFunc(commits, func(x mirrorsource.Commit) bool { return isClosed(c[x.Topic]) })
	switch {
	case closed >= 0: // A failback has closed the topic, so the group would get no new records in this cluster.
		return closedError(c[commits[closed].Topic])
	case c.unknown(g) != nil:
		return c.unknown(g)
	case g.Members > 0:
		return mirrorsource.Errorf(mirrorsource.HasMembers, "it has members at the source; stop them first")
	// A share group without any offsets can still be migrated, because it may just be waiting for its topics.
	case len(commits) == 0 && (len(g.Commits) > 0 || len(g.ShareTopics) == 0):
		return mirrorsource.Errorf(mirrorsource.Missing, "the source has no offsets of this group in the topics of the link")
	case standby >= 0:
		return mirrorsource.Errorf(mirrorsource.Refused, "topic %s belongs to a standby, which copies the offsets of groups by itself",
			commits[standby].Topic)
	case membersHere:
		return errMembersHere
	}
	return nil
}

var errMembersHere = mirrorsource.Errorf(mirrorsource.HasMembers, "it has members in this cluster; stop them first")

// These are the values of mirrorcall.Topic.Phase that this package treats specially.
const (
	standbyPhase = "standby"
	forcedPhase  = "forced"
)

// PlanGroups plans the migration of the named groups, and waits until the mirrors have all records that those
// groups have consumed. It changes nothing.
func (l Link) PlanGroups(ctx context.Context, names []string) ([]GroupMigration, error) {
	status, err := l.Status(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := l.groups(ctx, slices.Compact(slices.Sorted(slices.Values(names))))
	if err != nil {
		return nil, err
	}
	active, err := l.activeHere(ctx)
	if err != nil {
		return nil, err
	}
	ends, err := l.offsets(ctx, namesOf(copying(status.Topics)), mirrorsource.End)
	if err != nil {
		return nil, err
	}
	earlier := l.uninherited(ctx, status, copying(status.Topics))
	readAt, migrations := l.Conn.Clock.Now(), make([]GroupMigration, len(groups))
	var here topicSet
	_, err = l.await(ctx, func() (waits string, _ error) {
		ago := l.Conn.Clock.Since(readAt)
		status, err = l.Status(ctx)
		here = topicSetOf(status.Topics)
		for i, g := range groups {
			migrations[i] = here.migrationOf(g)
			if migrations[i].Error = here.whyNotMigratable(g, active[g.Name]); migrations[i].Error != nil {
				continue
			}
			if k := slices.IndexFunc(earlier, func(o Obstacle) bool { return o.Resource == "" || o.Resource == "group "+g.Name }); k >= 0 {
				migrations[i].Error = mirrorsource.Errorf(earlier[k].Cause, "%s. %s", earlier[k].Text, Fix(l.Name, earlier[k].Cause))
				continue
			}
			why := here.behind(g, ends, ago)
			if migrations[i].Error = why; why != nil && !isPermanent(why.Cause) {
				waits = why.Text
			}
		}
		return waits, err
	})
	if err != nil {
		return nil, err
	}
	if err := l.resumeGroups(ctx, status, migrations, active); err != nil {
		return nil, err
	}
	l.attachGroupSettings(ctx, migrations, true)
	err = l.raiseOffsets(ctx, migrations, true)
	for i, g := range groups {
		if r := here.redelivery(g, ends); r.IsAny() && !migrations[i].hasContinuedHere() {
			migrations[i].Redelivery = r
		}
	}
	return migrations, err
}

// MigrateGroups commits the offsets of the groups that PlanGroups found no error for. It plans those groups again
// first, so it migrates only the groups that still pass the checks.
func (l Link) MigrateGroups(ctx context.Context, planned []GroupMigration) ([]GroupMigration, error) {
	migrations := slices.DeleteFunc(slices.Clone(planned), func(m GroupMigration) bool { return m.Error != nil })
	if len(migrations) > 0 {
		var names []string
		for _, m := range migrations {
			names = append(names, m.Group)
		}
		var err error
		// Plan again, because the operator may have taken minutes to confirm.
		if migrations, err = l.PlanGroups(ctx, names); err != nil {
			return nil, err
		}
	}
	err := l.raiseOffsets(ctx, migrations, false)
	if err == nil {
		l.attachGroupSettings(ctx, migrations, false)
	}
	return append(migrations, slices.DeleteFunc(slices.Clone(planned), func(m GroupMigration) bool { return m.Error == nil })...), err
}

// activeHere maps the name of every group in this cluster to whether the group has members.
func (l Link) activeHere(ctx context.Context) (map[string]bool, error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.RequestTimeout)
	defer cancel()
	listed, err := listing.Groups(ctx, l.Conn.Client)
	if err = cmp.Or(err, listed.Missing); err != nil {
		return nil, fmt.Errorf("list the groups of %s: %w", l.Conn.Target, err)
	}
	active := map[string]bool{}
	for name, g := range listed.ByName {
		active[name] = g.GroupState != "Empty" && g.GroupState != "Dead"
	}
	return active, nil
}

// commitsAtOnce limits the offsets per call, so that a call stays below its size limit even if each offset has 4
// KiB of metadata that JSON must escape.
const commitsAtOnce = 300

// raiseOffsets commits the offsets of the migrations that have no error, and records the result in each migration.
// It never lowers an offset.
func (l Link) raiseOffsets(ctx context.Context, migrations []GroupMigration, dryRun bool) error {
	var batch []mirrorsource.Group
	var into []*GroupMigration
	size := 0
	send := func() error {
		a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.MigrateGroups, Commits: batch, DryRun: dryRun})
		if err == nil && len(a.CommitResults) != len(batch) {
			err = fmt.Errorf("the broker has answered for %d of %s", len(a.CommitResults), units.Plural(len(batch), "group"))
		}
		if err != nil {
			return err
		}
		for i, m := range into {
			m.Raised += a.CommitResults[i].Committed
			for _, x := range a.CommitResults[i].OtherMetadata {
				m.Changes = append(m.Changes, Change{resume.NoMetadata, x.Topic, x.Partition, x.Offset, x.Offset})
			}
			m.Higher, m.Error = append(m.Higher, a.CommitResults[i].Higher...), cmp.Or(m.Error, a.CommitResults[i].Error)
		}
		batch, into, size = nil, nil, 0
		return nil
	}
	for i := range migrations {
		m := &migrations[i]
		m.Changes = slices.DeleteFunc(slices.Clone(m.Changes), func(c Change) bool { return c.Kind == resume.NoMetadata })
		if m.Raised, m.Higher = 0, nil; m.Error != nil {
			continue
		}
		for commits := range slices.Chunk(m.Offsets, commitsAtOnce) {
			if size+len(commits) > commitsAtOnce {
				if err := send(); err != nil {
					return err
				}
			}
			batch, into, size = append(batch, mirrorsource.Group{Name: m.Group, Commits: commits}), append(into, m), size+len(commits)
		}
	}
	if size == 0 {
		return nil
	}
	return send()
}
