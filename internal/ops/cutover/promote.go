package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

// Promotion holds the options for turning mirrors into ordinary, writable topics.
type Promotion struct {
	Topics TopicSelector
	// Groups names the groups that must be migrated with the topics, including their offsets in all other topics of
	// the link. If it is empty, every idle group is migrated.
	Groups []string
	// Idle is how long the source must have received no write and no offset commit before the promotion.
	Idle time.Duration
	// VerifiedAt is the start time of a verification that found the mirrors equal to the source, or zero if there
	// was none.
	VerifiedAt time.Time
	// Force promotes without contacting the source. Skip is the number of offsets that a forced promotion leaves
	// unused after the end of each partition.
	Force bool
	Skip  int64
	// SkipIn selects the topics to which Skip applies.
	SkipIn TopicSelector
	// AllowsMissingSchemas turns obstacles about missing schemas into warnings.
	AllowsMissingSchemas bool
}

// PromotedTopic is the entry for one topic in a PromotionPlan.
type PromotedTopic struct {
	Topic string         `json:"topic"`
	Ends  []kafka.Offset `json:"ends"`
	Bytes int64          `json:"bytes"` // size of one replica
	// Skipped counts offsets that the source had deleted before they were copied.
	Skipped   int64 `json:"skipped,omitzero"`
	Compacted bool  `json:"compacted,omitzero"`
	// Unused is the number of offsets that are left unused after the end of each partition.
	Unused int64 `json:"unused,omitzero"`
	// Overdue is true if a group has unread records that are older than retention.ms. The topic's retention is then
	// suspended for a day.
	Overdue bool `json:"overdue,omitzero"`
	// Groups is the source topic's retention.groups. The promoted topic's retention keeps waiting for those groups.
	Groups string `json:"retention_groups,omitzero"`
}

// PromotionPlan is what a Promotion would do, or has done.
type PromotionPlan struct {
	Link   string          `json:"link"`
	Topics []PromotedTopic `json:"topics"`
	// Before names the selected topics that an earlier run has promoted.
	Before []string `json:"promoted_before,omitzero"`
	// Closed names the selected topics that a failback has closed for writes since their promotion.
	Closed []string `json:"closed,omitzero"`
	// Unskipped names the topics in Before whose promotion skipped fewer offsets than this run asks for. That
	// cannot be corrected afterwards.
	Unskipped []string         `json:"unskipped,omitzero"`
	Obstacles []Obstacle       `json:"obstacles,omitzero"`
	Groups    []GroupMigration `json:"groups,omitzero"`
	// GroupsUnchecked says why it is unknown whether the source has listed all of its groups.
	GroupsUnchecked string `json:"groups_unchecked,omitzero"`
	// NoImpliedOffsets is true if the source is known to be a Holdfast cluster that cannot report the stopped groups of
	// recreated topics.
	NoImpliedOffsets bool `json:"no_implied_offsets,omitzero"`
	// Redeliveries says which jobs the share groups get here although they would not get them at the source.
	Redeliveries []mirrorsource.Redelivery `json:"redeliveries,omitzero"`
	// Failback says what will make a failback of the topics impossible.
	Failback FailbackWindow `json:"failback,omitzero"`
	// Partial describes the effects of promoting only some topics. It is empty unless topics stay mirrors, or
	// groups read topics that were promoted earlier.
	Partial PartialImpact `json:"border,omitzero"`
	// Room compares the free disk space with how much the topics can grow before retention catches up.
	Room ops.DiskSpace `json:"room"`
	// Standby is the topic pattern of the standby that this promotion ends. Window is that standby's replication
	// lag (RPO), or mirrorcall.Never.
	Standby string        `json:"standby,omitzero"`
	Window  time.Duration `json:"window_ns"`
	// PartialWindow is the standby's replication lag (RPO) without the items in Missing. It is set only while
	// Window is unknown, and is otherwise 0.
	PartialWindow time.Duration `json:"rest_window_ns,omitzero"`
	// Missing lists the data that a forced promotion is known to lose.
	Missing []Obstacle `json:"missing,omitzero"`
	// Limited lists the committed offsets that the standby has lowered to the end of their partitions, and the groups
	// that it lets begin at a log start offset.
	Limited []mirrorcall.Note `json:"limited,omitzero"`
	// Settings says which group settings are copied and which cannot be. For a forced promotion, it lists the
	// settings that the standby could not copy.
	Settings []mirrorcall.SettingsResult `json:"group_settings,omitzero"`
	// Schemas is the result of the most recent schema copy, or nil if that is unknown.
	Schemas *mirrorcall.Schemas `json:"schemas,omitzero"`
	// NoSubjects lists the topics that validate schema ids, and are promoted although they lack their subjects.
	NoSubjects []Obstacle `json:"no_subjects,omitzero"`
	// Unvalidated lists the topics whose validation of schema ids a forced promotion drops, because they lack their subjects.
	Unvalidated []Obstacle `json:"unvalidated,omitzero"`
	// SourcePaused is true if the source has deletion.paused, as far as is known. KeepsPause is true if this cluster
	// has it too after the promotion.
	SourcePaused bool `json:"source_paused,omitzero"`
	KeepsPause   bool `json:"keeps_pause,omitzero"`
	// Warnings says what the topics do differently than at the source because of settings.
	Warnings []string `json:"warnings,omitzero"`
	// Losses holds all stored loss ranges of the topics.
	Losses []mirrorcall.Loss `json:"losses,omitzero"`
	// Unmirrored holds the source's topics that have no mirror. It is empty in a forced promotion, which does not
	// contact the source.
	Unmirrored Sample `json:"unmirrored,omitzero"`
	// SourceResponds is true if the promotion is forced although all its partitions have just received a fetch
	// response from the source.
	SourceResponds bool `json:"source_answers,omitzero"`
	// Promoted is true once the controller has committed the promotion. Open is true once all leaders accept
	// writes.
	Promoted bool `json:"promoted"`
	Open     bool `json:"open"`
	// Raised holds the groups whose offsets are raised after the promotion, because they are below the log start offsets.
	Raised []GroupMigration `json:"raised,omitzero"`
	// Held names the topics whose retention is suspended for a day.
	Held []string `json:"held,omitzero"`

	scope       promotionScope
	snapshot    sourceSnapshot
	compared    map[kafka.TopicID]bool
	overdue     map[string]bool
	unvalidated map[string][]schema.Part // by topic, the parts that Unvalidated is about
}

// IsDue reports whether anything is left to promote.
func (p PromotionPlan) IsDue() bool { return len(p.Topics) > 0 || p.Standby != "" }

// MigratesGroups reports whether any group offsets are left to commit. A repeated command migrates the groups that
// have stopped at the source since the last run.
func (p PromotionPlan) MigratesGroups() bool {
	return slices.ContainsFunc(p.Groups, func(m GroupMigration) bool { return m.Raised > 0 })
}

// needsSource reports whether topics or groups are left to migrate. If not, the source is not contacted, because it
// may be gone after the last promotion.
func (s promotionScope) needsSource() bool {
	return len(s.topics) > 0 || s.pattern != nil || len(s.named) > 0 || len(s.inputs()) > 0
}

func (r Promotion) skipOf(t mirrorcall.Topic) int64 {
	if !r.SkipIn.has(t.Name, mirrorsource.Topic{}) {
		return 0
	}
	return r.Skip
}

// skipArguments returns the Skip and SkipIn values for the controller's command. An empty list of topic ids means
// that all topics skip the offsets.
func (r Promotion) skipArguments(topics []mirrorcall.Topic) (offsets int64, only []kafka.TopicID) {
	if r.SkipIn.IsAll() {
		return r.Skip, nil
	}
	for _, t := range topics {
		if r.skipOf(t) > 0 {
			offsets, only = r.Skip, append(only, t.ID)
		}
	}
	return offsets, only
}

func (r Promotion) scopeOf(status mirrorcall.Status) (promotionScope, error) {
	s := promotionScope{status: status, topics: copying(r.Topics.here(status)),
		named: slices.Compact(slices.Sorted(slices.Values(r.Groups)))}
	chosen := r.Topics.here(status)
	switch closed := slices.IndexFunc(chosen, isClosed); {
	case closed >= 0 && !r.Topics.IsAll():
		return s, failure.WithFix(closedError(chosen[closed]), "No topic was promoted.")
	case !r.SkipIn.IsAll() && len(r.SkipIn.here(mirrorcall.Status{Topics: r.Topics.here(status)})) == 0:
		return s, failure.WithFix(fmt.Errorf("--skip-topics %s matches none of the topics to promote", Quoted(r.SkipIn.text)),
			"`%s` lists the topics of the link.", StatusCommand(status.Name))
	case r.Topics.IsAll() && status.Pattern != "":
		pattern, err := ParseSelector(status.Pattern)
		s.pattern = &pattern
		return s, err
	case !r.Topics.IsAll() && slices.ContainsFunc(s.topics, func(t mirrorcall.Topic) bool { return t.Phase == standbyPhase }):
		return s, failure.WithFix(fmt.Errorf("link %s is a standby, whose topics are promoted together", status.Name),
			"Leave out --topics and --exclude.")
	case !r.Topics.IsAll() && len(r.Topics.here(status)) == 0:
		return s, failure.WithFix(fmt.Errorf("no topic of link %s matches %s", status.Name, Quoted(r.Topics.text)),
			"`%s` lists its topics.", StatusCommand(status.Name))
	}
	return s, nil
}

func (l Link) scope(ctx context.Context, r Promotion) (promotionScope, error) {
	status, err := l.Status(ctx)
	if err != nil {
		return promotionScope{}, err
	}
	return r.scopeOf(status)
}

// PlanPromotion runs all checks for a promotion and changes nothing. A plan that has obstacles cannot be carried
// out.
func (l Link) PlanPromotion(ctx context.Context, r Promotion) (p PromotionPlan, err error) {
	p.compared = map[kafka.TopicID]bool{}
	if p.scope, err = l.scope(ctx, r); err != nil {
		return p, err
	}
	switch {
	case r.Force:
		p.Missing, p.SourceResponds = p.scope.missing(), p.scope.isSourceResponding()
		p.Settings, p.Schemas = uncopiedGroupSettings(p.scope.status), mirrorstatus.SchemasOf(p.scope.status)
		p.Missing = append(p.Missing, l.uninherited(ctx, p.scope.status, p.scope.topics)...)
		l.planUnvalidated(ctx, &p)
	case !p.scope.needsSource():
	default:
		if err := l.check(ctx, r, &p); err != nil {
			return p, err
		}
	}
	if raising := p.scope.toRaise(r, r.Topics.here(p.scope.status)); len(raising) > 0 && len(p.Obstacles) == 0 {
		if p.Raised, err = l.planRaiseToStarts(ctx, raising); err != nil {
			return p, err
		}
	}
	if inputs := p.scope.inputs(); len(inputs) > 0 {
		p.Partial.Mirrors = sampleOf(inputs)
		if !r.Force && len(p.scope.topics) > 0 {
			p.Partial.Writers, p.Partial.SplitProducers = l.writers(ctx, namesOf(p.scope.topics), inputs)
		}
	} else {
		p.Partial.Groups = slices.DeleteFunc(p.Partial.Groups, func(x AffectedGroup) bool { return len(x.Others) == 0 })
	}
	p.GroupsUnchecked = p.snapshot.doubts.unchecked
	p.NoImpliedOffsets = p.snapshot.doubts.isUntagged && mirrorcall.IsHoldfast(p.snapshot.settings)
	if c := p.scope.status.Controller; r.Force && c != nil {
		p.NoImpliedOffsets = c.NoImpliedOffsets
	}
	p.Unmirrored = sampleOf(unmirrored(p.snapshot.cluster, p.scope.status))
	p.Losses, p.Failback = lossesOf(p.scope.topics), windowAtPromotion(p.scope.topics)
	p.Link, p.Topics, p.Window = l.Name, p.promotedTopics(r), mirrorcall.Never
	if p.scope.pattern != nil {
		p.Limited = p.scope.status.Limited
		p.Standby, p.Window, p.PartialWindow = p.scope.pattern.String(), p.scope.status.Window, p.scope.status.PartialWindow
	}
	for _, t := range r.Topics.here(p.scope.status) {
		if isClosed(t) {
			p.Closed = append(p.Closed, t.Name)
			continue
		}
		if !t.IsCopying() {
			p.Before = append(p.Before, t.Name)
		}
		if !t.IsCopying() && t.Failback.Skip < r.skipOf(t) {
			p.Unskipped = append(p.Unskipped, t.Name)
		}
	}
	l.planSettings(ctx, r, &p)
	p.Room = l.roomAfter(ctx, r, p.scope.topics)
	return p, ctx.Err()
}

func (p PromotionPlan) promotedTopics(r Promotion) []PromotedTopic {
	list := []PromotedTopic{}
	for _, t := range p.scope.topics {
		o := PromotedTopic{Topic: t.Name, Bytes: bytesOf(t), Compacted: isCompacted(t), Overdue: p.overdue[t.Name],
			Groups: p.snapshot.settings[t.Name][config.GroupsKey], Skipped: mirrorstatus.SkippedOf(t), Unused: r.skipOf(t)}
		for _, x := range t.Partitions {
			end := x.End
			if !r.Force {
				end = p.snapshot.ends.Of(t.Name, x.Partition)
			}
			o.Ends = append(o.Ends, end)
		}
		list = append(list, o)
	}
	return list
}

func (l Link) roomAfter(ctx context.Context, r Promotion, topics []mirrorcall.Topic) ops.DiskSpace {
	endpoints, err := ops.ListAdminEndpoints(ctx, l.Conn)
	if err != nil {
		return ops.DiskSpace{Needed: NotKnown, Free: NotKnown, Unknown: err.Error()}
	}
	hold, needed := time.Duration(0), int64(0)
	if r.Force {
		hold = controller.ForcedHold
	}
	if len(topics) > 0 {
		_, factors := readLeaders(ctx, endpoints, namesOf(topics))
		for _, t := range topics {
			needed = min(needed+growthOf(t, hold)*int64(factors[t.Name]), 1<<60)
		}
	}
	return ops.DiskSpaceFor(ctx, l.Conn, needed)
}

// check runs the checks of a promotion without force. It stops at the first check that finds an obstacle, so that
// the more expensive checks run only if needed.
func (l Link) check(ctx context.Context, r Promotion, p *PromotionPlan) (err error) {
	if err = l.awaitCaughtUp(ctx, r, p); err != nil || len(p.Obstacles) > 0 {
		return err
	}
	if p.Obstacles, err = l.copySchemas(ctx, r, p); err != nil || len(p.Obstacles) > 0 {
		return err
	}
	if missing := l.missingSubjects(ctx, p.scope.topics); r.AllowsMissingSchemas {
		p.NoSubjects = missing
	} else if p.Obstacles = missing; len(missing) > 0 {
		return nil
	}
	if p.Obstacles, err = l.compareCompacted(ctx, r, p); err != nil || len(p.Obstacles) > 0 {
		return err
	}
	if p.Obstacles = l.uninherited(ctx, p.scope.status, p.scope.topics); len(p.Obstacles) > 0 {
		return nil
	}
	p.Groups, p.overdue = p.groupMigrations(), l.overdue(ctx, p.scope.topics, p.snapshot)
	active, err := l.activeHere(ctx)
	if err != nil {
		return err
	}
	if err := l.resumeGroups(ctx, p.scope.status, p.Groups, active); err != nil {
		return err
	}
	p.Groups = slices.DeleteFunc(p.Groups, GroupMigration.isEmpty)
	if err := l.raiseOffsets(ctx, p.Groups, true); err != nil {
		return err
	}
	p.dropOptionalGroups()
	p.Redeliveries = p.redeliveries()
	p.Settings = l.copyGroupSettings(ctx, p.Groups, mirrorcall.Call{All: len(p.scope.topics) > 0, DryRun: true})
	p.Obstacles = migrationObstacles(p.Groups)
	return nil
}

// awaitCaughtUp waits until the source is idle and the mirrors have all of its records. It stores any remaining
// obstacles in the plan.
func (l Link) awaitCaughtUp(ctx context.Context, r Promotion, p *PromotionPlan) (err error) {
	if p.snapshot, err = l.snapshotSource(ctx, namesOf(p.scope.topics), p.scope.inputs()...); err != nil {
		return err
	}
	// Read the round count after the snapshot, so that only sync rounds that end from now on count.
	if p.scope, err = l.scope(ctx, r); err != nil {
		return err
	}
	rounds := p.scope.status.Rounds
	if r.Idle > 0 {
		l.progressf("watching the source for %s", r.Idle)
	}
	if !clock.Wait(ctx, l.Conn.Clock, r.Idle, nil) {
		return ctx.Err()
	}
	_, err = l.await(ctx, func() (waits string, _ error) {
		asked := namesOf(p.scope.topics)
		now, err := l.snapshotSource(ctx, asked, p.scope.inputs()...)
		if err != nil {
			return "", err
		}
		ago := l.Conn.Clock.Since(p.snapshot.at)
		s, err := l.scope(ctx, r)
		if err != nil {
			return "", err
		}
		s.earlier = topicSetOf(p.scope.topics)
		p.scope = s
		if !slices.Equal(namesOf(s.topics), asked) {
			p.Obstacles = []Obstacle{obstacle(Unequal, "", "the link has new topics")}
			return p.Obstacles[0].String(), nil
		}
		p.Partial.Groups = s.affectedGroups(p.snapshot, now, ago)
		p.Obstacles = slices.Concat(oncePerWritten(s.changes(p.snapshot, now), s.obstacles(now, ago)), s.roundObstacles(rounds, ago))
		// Restart with the newer snapshot, because anything that the first snapshot lacked has not been watched for
		// changes.
		if len(p.Obstacles) == 0 && !s.covers(p.snapshot, now) {
			p.Obstacles = []Obstacle{obstacle(Unequal, "", "the source has only just told all of its ends and offsets")}
			p.snapshot, rounds = now, s.status.Rounds
		}
		if p.Obstacles = withOthers(p.Obstacles, s.namedGroupObstacles(now, p.Partial.Groups)); len(p.Obstacles) == 0 {
			return briefWaitReason(p.Partial.Groups, ago), nil
		}
		return waitReason(p.Obstacles), nil
	})
	return err
}

// withOthers appends the obstacles in `more` that `list` does not contain yet.
func withOthers(list, more []Obstacle) []Obstacle {
	return append(list, slices.DeleteFunc(more, func(o Obstacle) bool { return slices.Contains(list, o) })...)
}

// covers reports whether the first snapshot of the source is still sufficient: the later snapshot has the same end
// offsets, and the first has all group offsets that must be migrated and are known by now.
func (s promotionScope) covers(first, later sourceSnapshot) bool {
	for topic, ends := range later.ends {
		if !slices.Equal(ends, first.ends[topic]) {
			return false
		}
	}
	inside, all := topicSetOf(s.topics), topicSetOf(s.status.Topics)
	return !slices.ContainsFunc(first.groups, func(g mirrorsource.Group) bool {
		return len(inside) > 0 && inside.unknown(g) != nil ||
			s.isNamed(g.Name) && all.unknown(g) != nil && all.unknown(later.group(g.Name)) == nil
	})
}

// needsComparison reports whether the topic must be compared with the source before its promotion, because the
// source may have removed a tombstone that neither the mirror nor a recent verification has seen.
func (r Promotion) needsComparison(t mirrorcall.Topic, now time.Time) bool {
	kept, compacts := mirrorcall.TombstonesKept(t.Settings)
	isRecent := !r.VerifiedAt.IsZero() && !r.VerifiedAt.After(now) && now.Sub(r.VerifiedAt).Milliseconds() < kept
	return compacts && !isRecent || t.WasCompacted
}

// compareCompacted compares the compacted mirrors with the source, key by key, after the last write. Promote calls
// it again, because Promotion.VerifiedAt may become too old while the operator confirms.
func (l Link) compareCompacted(ctx context.Context, r Promotion, p *PromotionPlan) (list []Obstacle, _ error) {
	var jobs []comparisonJob
	for _, t := range p.scope.topics {
		if r.needsComparison(t, l.Conn.Clock.Now()) && !p.compared[t.ID] {
			for _, x := range t.Partitions {
				jobs = append(jobs, comparisonJob{topic: t, partition: x.Partition, end: p.snapshot.ends.Of(t.Name, x.Partition),
					byKey: true})
			}
			p.compared[t.ID] = true
		}
	}
	if len(jobs) > 0 {
		l.progressf("comparing %s with the source", units.Plural(len(jobs), "compacted partition"))
	}
	all, err := l.compareAll(ctx, jobs)
	for _, c := range all {
		switch place := at(c.Topic, c.Partition).String(); {
		case c.Differences > 0:
			list = append(list, obstacle(Differs, place, "%s, such as %s", units.Plural(c.Differences, "difference"), c.First[0]))
		case c.Unfinished != nil:
			list = append(list, obstacle(c.Unfinished.Cause, place, "it could not be compared: %s", c.Unfinished.Text))
		}
	}
	return list, err
}

func migrationObstacles(migrations []GroupMigration) (list []Obstacle) {
	for _, m := range migrations {
		if m.Error != nil {
			list = append(list, obstacle(NotMigrated, "group "+m.Group, "%s", m.Error.Text))
		}
	}
	return list
}

// Promote carries out a plan, or the part that an earlier run left unfinished, and records its progress in the
// plan. If it finds new obstacles, it stores them in the plan and promotes nothing.
func (l Link) Promote(ctx context.Context, r Promotion, p *PromotionPlan) error {
	if p.scope.needsSource() && !r.Force && len(p.Obstacles) == 0 {
		if err := l.prepare(ctx, r, p); err != nil {
			return err
		}
	}
	if len(p.Obstacles) > 0 {
		return nil
	}
	if p.IsDue() {
		if err := l.submitPromotion(ctx, r, p); err != nil {
			return err
		}
	}
	p.Promoted = true
	return l.awaitWritable(ctx, r, p)
}

// prepare migrates the groups, and checks the source again both before and after that. The operator may have taken
// minutes to confirm the plan.
func (l Link) prepare(ctx context.Context, r Promotion, p *PromotionPlan) (err error) {
	if p.Obstacles, err = l.compareCompacted(ctx, r, p); err != nil || len(p.Obstacles) > 0 {
		return err
	}
	if p.Obstacles, err = l.copySchemas(ctx, r, p); err != nil || len(p.Obstacles) > 0 {
		return err
	}
	if err = l.recheck(ctx, r, p); err != nil || len(p.Obstacles) > 0 {
		return err
	}
	if err = l.raiseOffsets(ctx, p.Groups, false); err != nil {
		return err
	}
	p.dropOptionalGroups()
	if p.Obstacles = migrationObstacles(p.Groups); len(p.Obstacles) > 0 {
		return nil
	}
	p.Settings = l.copyGroupSettings(ctx, p.Groups, mirrorcall.Call{All: len(p.scope.topics) > 0})
	return l.recheck(ctx, r, p)
}

// recheck verifies that the source has not changed since the plan was made. It queries the source last, so that as
// little as possible can be written between that reply and the promotion.
func (l Link) recheck(ctx context.Context, r Promotion, p *PromotionPlan) error {
	_, err := l.await(ctx, func() (waits string, _ error) {
		ago := l.Conn.Clock.Since(p.snapshot.at)
		s, err := l.scope(ctx, r)
		if err != nil {
			return "", err
		}
		if !slices.EqualFunc(s.topics, p.scope.topics, isSame) {
			return "", failure.WithFix(errors.New("the topics of the link have changed since they were checked"), "Run the command again.")
		}
		now, err := l.snapshotSource(ctx, namesOf(s.topics), s.inputs()...)
		if err != nil {
			return "", err
		}
		p.Obstacles = slices.Concat(s.changes(p.snapshot, now), s.obstacles(now, ago), withoutSchemas(s.omissions()))
		p.Obstacles = withOthers(p.Obstacles, s.namedGroupObstacles(now, s.affectedGroups(p.snapshot, now, ago)))
		if len(s.topics) > 0 && mirrorcall.IsPaused(now.settings) && !p.SourcePaused {
			return "", failure.WithFix(errors.New("the source has paused deletion since it was checked"), "Run the command again.")
		}
		p.dropActiveGroups(now)
		if len(p.Obstacles) == 0 && !s.covers(p.snapshot, now) {
			return "", failure.WithFix(errors.New("the source has changed since it was checked"), "Run the command again.")
		}
		return waitReason(p.Obstacles), nil
	})
	return err
}

func isSame(a, b mirrorcall.Topic) bool { return a.ID == b.ID && isCompacted(a) == isCompacted(b) }

func (l Link) submitPromotion(ctx context.Context, r Promotion, p *PromotionPlan) (err error) {
	// Read the end offsets again: if the source is still running, more has been copied since the plan, and the
	// skipped offsets start at the new end.
	if r.Force {
		if p.scope, err = l.scope(ctx, r); err != nil {
			return err
		}
		p.Topics = p.promotedTopics(r)
	}
	order := mirrorcall.Promotion{All: r.Topics.IsAll(), Force: r.Force, PauseDeletion: p.KeepsPause}
	for i, t := range p.scope.topics {
		order.Topics = append(order.Topics, mirrorcall.PromotedTopic{ID: t.ID, Ends: p.Topics[i].Ends, Hold: p.Topics[i].Overdue,
			Groups: p.Topics[i].Groups, GroupsMax: p.snapshot.settings[t.Name][config.GroupsMaxKey], SourceEnds: sourceEnds(t),
			Unvalidated: p.unvalidated[t.Name]})
	}
	order.Skip, order.SkipIn = r.skipArguments(p.scope.topics)
	if _, err = l.call(ctx, mirrorcall.Call{Kind: mirrorcall.Promote, Promotion: &order}); err != nil {
		return failure.WithFix(err, "`%s` shows whether the topics were promoted. The command can be run again.", StatusCommand(l.Name))
	}
	return nil
}

// awaitWritable waits until all leaders of the promoted topics accept writes, because clients do not retry a write
// that a mirror has refused. It then raises committed offsets that are below the log start offsets.
func (l Link) awaitWritable(ctx context.Context, r Promotion, p *PromotionPlan) error {
	var promoted []mirrorcall.Topic
	var all leaderStatuses
	waits, err := l.await(ctx, func() (string, error) {
		status, err := l.Status(ctx)
		if err != nil {
			return "", err
		}
		promoted = slices.DeleteFunc(r.Topics.here(status), func(t mirrorcall.Topic) bool {
			return isClosed(t) ||
				t.IsCopying() && !slices.ContainsFunc(p.scope.topics, func(x mirrorcall.Topic) bool { return x.ID == t.ID })
		})
		if len(copying(promoted)) > 0 {
			return "a broker has not heard of the promotion", nil
		}
		endpoints, err := ops.ListAdminEndpoints(ctx, l.Conn)
		if err != nil || len(promoted) == 0 {
			return "", err
		}
		if waits := l.unawareBroker(ctx, endpoints, namesOf(promoted)); waits != "" {
			return waits, nil
		}
		all, _ = readLeaders(ctx, endpoints, namesOf(promoted))
		return all.whyNotWritable(promoted), nil
	})
	p.Open = err == nil && waits == ""
	for _, t := range promoted {
		if t.HeldUntil != 0 {
			p.Held = append(p.Held, t.Name)
		}
	}
	raising := p.scope.toRaise(r, promoted)
	// Raise the offsets even while a partition is down, because the consumers of the other partitions may start.
	if err == nil && len(raising) > 0 {
		if p.Raised, err = l.belowStarts(ctx, raising, all); err == nil {
			err = l.raiseOffsets(ctx, p.Raised, false)
			p.Raised = slices.DeleteFunc(p.Raised, GroupMigration.hasChosenPositions)
		}
	}
	if err == nil && waits != "" {
		err = fmt.Errorf("after %s, %s", l.Wait, waits)
	}
	if err != nil {
		return failure.WithFix(fmt.Errorf("the topics are promoted, but not ready for clients: %w", err),
			"`holdfast cluster health` says what is wrong. Run the command again before you start clients: it does the rest.")
	}
	return nil
}
