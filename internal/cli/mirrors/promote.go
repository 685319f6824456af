package mirrors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/units"
)

const promoteLong = `Turn mirrors into ordinary, writable topics. First stop their producers and consumers at the source.
They never become mirrors again, but for a time "mirror move-back" can return their new records to
the source.

The command checks that the source is idle, waits until the mirrors have reached its end offsets,
compares compacted topics, and copies the offsets of the groups. It returns when the topics take
writes. Then start the clients with the address of this cluster. After an interruption, run it
again.

To migrate one application, list all topics that it writes to in --topics, and its groups in
--groups. These groups also get their offsets in the topics that stay mirrors. Without --groups,
every idle group does.

--force is for a source that is lost or has diverged. It asks the source nothing, and shows what is
known to be missing. Only a standby has the offsets of groups then. Retention by age and compaction
wait for a day, so that consumers can catch up. A topic that lacks its subjects here stops
validating schema ids.`

// idleDefault is the default of --idle, the time for which the source must have had no writes or commits. It is
// longer than the pauses of most producers and of automatic offset commits.
const idleDefault = 5 * time.Second

// promoteRun holds the flags of one run of `mirror promote`.
type promoteRun struct {
	run
	promotion cutover.Promotion
	verified  string
	skipIn    string
}

func promoteCommand(a *connect.App) *cobra.Command {
	o := &promoteRun{run: run{App: a}}
	cmd := &cobra.Command{Use: "promote LINK", Short: "Check the mirrors, migrate their groups, and open them for writes",
		Long: promoteLong, Args: command.ArgRange(0, 1),
		Example: "  holdfast mirror promote old --dry-run\n  holdfast mirror promote old --topics invoices --groups billing\n" +
			"  holdfast mirror promote main --force     the source is lost"}
	f := cmd.Flags()
	o.topicsFlag(cmd, "only the mirrors that match this regular expression")
	f.StringSliceVar(&o.promotion.Groups, "groups", nil, "refuse unless these groups migrate too, in all topics that they read")
	f.DurationVar(&o.promotion.Idle, "idle", idleDefault, "how long the source must have taken no write and no commit")
	f.StringVar(&o.verified, "verified-at", "", "the time that 'mirror verify' printed; saves comparing compacted topics again")
	f.BoolVar(&o.promotion.Force, "force", false, "promote without the source and without the checks; what was not copied is lost")
	f.Int64Var(&o.promotion.Skip, "skip-offsets", 0, "with --force, leave so many offsets unused behind each end")
	f.StringVar(&o.skipIn, "skip-topics", "", "with --skip-offsets, only in the topics that match this regular expression")
	f.BoolVar(&o.promotion.AllowsMissingSchemas, "allow-missing-schemas", false, "promote although not all schemas could be copied")
	o.waitFlag(cmd, "how long to wait for the mirrors to catch up, and then for the leaders")
	o.planFlags(cmd)
	cmd.MarkFlagsMutuallyExclusive("force", "idle")
	cmd.MarkFlagsMutuallyExclusive("force", "groups")
	cmd.MarkFlagsMutuallyExclusive("force", "verified-at")
	o.setHandler(cmd, func([]string) error { return o.prepare(cmd) }, o.promote)
	return cmd
}

func (o *promoteRun) prepare(cmd *cobra.Command) (err error) {
	r := &o.promotion
	if r.Force { // It reads group offsets, which the secret does not permit, so a normal connection is tried first.
		connect.SecretIfDenied.For(cmd)
	}
	if cmd.Flags().Changed("skip-topics") {
		if r.SkipIn, err = cutover.ParseSelector(o.skipIn); err != nil {
			return failure.Usagef("--skip-topics: %w", err)
		}
	}
	switch r.Topics = o.topics; {
	case r.Skip < 0 || r.Skip > 0 && !r.Force:
		return failure.Usagef("--skip-offsets %d: expected a positive number, and --force", r.Skip)
	case slices.Contains(r.Groups, "") || r.Groups != nil && len(r.Groups) == 0:
		return failure.Usagef("--groups: the name of a group is empty")
	case r.Skip == 0 && !r.SkipIn.IsAll():
		return failure.Usagef("--skip-topics needs --skip-offsets")
	case r.Idle < 0:
		return failure.Usagef("--idle %s: expected a time such as 30s", r.Idle)
	case o.verified == "":
		return nil
	}
	// A duration before now would name a later time whenever the command is run again.
	isRelative := strings.HasPrefix(strings.TrimLeft(o.verified, "@ "), "-")
	r.VerifiedAt, err = position.ParseTime(o.verified, o.Clock.Now())
	if err != nil || isRelative || position.CheckUnit(o.verified) != nil || r.VerifiedAt.After(o.Clock.Now()) {
		return failure.Usagef("--verified-at %q: expected the time that `holdfast mirror verify` printed", o.verified)
	}
	return nil
}

func (o *promoteRun) promote(ctx context.Context, l cutover.Link) error {
	plan, err := l.PlanPromotion(ctx, o.promotion)
	if err != nil {
		return o.suggestFix(err)
	}
	write := func(p *page, wide bool) { o.writePlan(p, plan, wide) }
	if len(plan.Obstacles) > 0 {
		return o.refuse(plan)
	}
	if plan.SourceResponds {
		o.Say("warning: the source has just answered. If it still runs, stop its clients and leave out --force: then nothing is lost")
	}
	if o.dryRun {
		defer o.Talk(nothingChanged)
		return o.Show(plan, write)
	}
	if err := o.Preview(o.yes, write); err != nil {
		return err
	}
	if err := o.Confirm(o.yes || !plan.IsDue() && !plan.MigratesGroups(), o.question(plan)); err != nil {
		return err
	}
	shown := plan.Raised
	err = l.Promote(ctx, o.promotion, &plan)
	switch {
	case err == nil && len(plan.Obstacles) > 0:
		return o.refuse(plan)
	case !plan.Promoted:
		return err
	}
	err = display.CmpOr(err, o.Show(plan, func(p *page, _ bool) { o.writeResult(p, plan, shown) }))
	return display.CmpOr(display.CmpOr(err, o.failedMoves(plan.Raised)), unskippedError(plan))
}

func unskippedError(plan cutover.PromotionPlan) error {
	if len(plan.Unskipped) == 0 {
		return nil
	}
	return failure.WithFix(fmt.Errorf("%s: promoted before, without skipping so many offsets", display.SomeNames(plan.Unskipped)),
		"Only a promotion skips offsets. Set a program that stores its own position to the end that `holdfast topic describe` shows.")
}

// suggestFix adds advice to err if the source cluster is unreachable, or has not listed all groups.
func (o *promoteRun) suggestFix(err error) error {
	if why, is := errors.AsType[*mirrorsource.Error](err); is && why.Cause == mirrorsource.Unreachable {
		return failure.WithFix(errors.New(err.Error()), "%s.\nIf the source is lost, --force promotes without it.",
			cutover.Fix(o.name, why.Cause))
	} else if is && why.Cause == mirrorsource.GroupsUnlisted {
		return failure.WithFix(errors.New(err.Error()), "No topic was promoted. %s. Then run the command again.",
			cutover.Fix(o.name, why.Cause))
	}
	return err
}

func (o *promoteRun) question(plan cutover.PromotionPlan) string {
	if !plan.IsDue() {
		return fmt.Sprintf("This commits these offsets on %s.", o.Target)
	}
	text := fmt.Sprintf("This promotes %s on %s, and ends the copying from the source.", units.Plural(len(plan.Topics), "topic"), o.Target)
	if o.promotion.Force {
		text += " What was not copied is lost."
	}
	return text
}

func (o *promoteRun) refuse(plan cutover.PromotionPlan) error {
	err := o.Show(plan, func(p *page, wide bool) {
		writeObstacles(p, plan.Obstacles, wide, func(c mirrorsource.Cause) string { return cutover.Fix(o.name, c) })
		if plan.WouldStarve() {
			p.Line("%s.", readersFirst)
		}
	})
	return display.CmpOr(err, failure.WithFix(fmt.Errorf("the promotion is refused: %s", display.Clean(plan.Obstacles[0].String())),
		"No topic was promoted. Run the command again when that is put right."))
}

// writeObstacles lists the obstacles grouped by cause, with the suggested fix for each cause if `fix` is not nil.
// Unless `all` is set, it lists only the first few of each cause.
func writeObstacles(p *page, list []cutover.Obstacle, all bool, fix func(mirrorsource.Cause) string) {
	var causes []mirrorsource.Cause
	for _, x := range list {
		if !slices.Contains(causes, x.Cause) {
			causes = append(causes, x.Cause)
		}
	}
	for _, cause := range causes {
		n := 0
		for _, x := range list {
			if x.Cause != cause {
				continue
			}
			if n++; all || n <= display.SomeShown {
				p.Line("- %s", x)
			}
		}
		if !all && n > display.SomeShown {
			p.Line("- and %d more; -O wide lists them", n-display.SomeShown)
		}
		if fix != nil {
			p.Line("  %s.", fix(cause))
		}
	}
}

func (o *promoteRun) writePlan(p *page, plan cutover.PromotionPlan, wide bool) {
	if len(plan.Before) > 0 {
		p.Line("Promoted before: %s", display.SomeNames(plan.Before))
	}
	if len(plan.Closed) > 0 {
		p.Line("warning: these are closed here by a failback, and stay so: %s", display.SomeNames(plan.Closed))
	}
	if plan.GroupsUnchecked != "" {
		p.Line("warning: %s.", cutover.UncheckedGroupsText(plan.GroupsUnchecked))
	}
	if plan.NoImpliedOffsets {
		p.Line("warning: the source runs Holdfast 0.6.0 or earlier, which cannot report a group that has been stopped since its " +
			"topic was recreated. Such a group gets no offset here, and with auto.offset.reset=latest it skips the topic's records.")
		p.Line("  Upgrade the source first, or run `holdfast group seek GROUP --topic TOPIC --to start` here before such a group starts.")
	}
	writeChanges(p, plan.Raised, nil)
	if !plan.IsDue() {
		writeMoves(p, plan.Groups, wide)
		writeRedeliveriesFromSource(p, plan.Redeliveries...)
		writeSettings(p, plan.Settings...)
		return
	}
	var rows [][]any
	for _, t := range plan.Topics {
		rows = append(rows, []any{t.Topic, fmt.Sprint(len(t.Ends)), sizeText(t.Bytes)})
	}
	p.Grid([]any{"TOPIC", "PARTITIONS", "SIZE"}, rows)
	for _, t := range plan.Topics {
		if t.Skipped > 0 {
			p.Line("warning: %s: the source deleted %s before they were copied", t.Topic, units.Plural(t.Skipped, "offset"))
		}
		if t.Overdue {
			p.Line("warning: %s: a group has not read records that are older than retention.ms. They are kept for a day; "+
				"retention.groups keeps them until they are read", t.Topic)
		}
		if t.Groups != "" {
			p.Line("%s goes on waiting for these groups: %s", t.Topic, display.Clean(t.Groups))
		}
	}
	writeLosses(p, plan.Losses)
	for _, n := range plan.Limited {
		p.Line("group %s, %s-%d: %s", n.Group, n.Topic, n.Partition, n.Text)
	}
	writeMoves(p, plan.Groups, wide)
	writeRedeliveriesFromSource(p, plan.Redeliveries...)
	writeSettings(p, plan.Settings...)
	writeRemaining(p, plan.Partial, wide)
	if plan.Unmirrored.Count > 0 {
		p.Line("warning: %s. %s.", unmirroredText(plan.Unmirrored), cutover.CopyMore(o.name, ""))
	}
	if o.promotion.Force {
		o.writeLoss(p, plan)
	} else {
		writeFailbackWindow(p, plan.Failback, wide)
	}
	writeSchemas(p, plan.Schemas)
	writeSchemaProblems(p, plan.Schemas)
	writeMissingSubjects(p, plan.NoSubjects)
	for _, x := range plan.Unvalidated {
		p.Line("warning: %s. It would refuse every write, so the promotion turns that validation off", x.String())
	}
	for _, text := range plan.Warnings {
		p.Line("warning: %s.", text)
	}
	o.warnOfMissingSchemas(p, plan)
	p.Line("Disks, until retention has caught up: %s.", plan.Room)
	if plan.Room.IsShort() {
		p.Line("warning: that does not fit. Add disks, or lower retention.ms after the promotion")
	}
}

func (o *promoteRun) writeLoss(p *page, plan cutover.PromotionPlan) {
	if plan.Standby != "" && plan.Window == mirrorcall.Never {
		p.Line("Replication lag (RPO): not known. Records and offsets of any age may be missing, and groups may repeat or skip work.")
		if plan.PartialWindow > 0 {
			p.Line("For what has a complete copy, it is %s.", windowText(plan.PartialWindow))
		}
	} else if plan.Standby != "" {
		p.Line("Replication lag (RPO): %s. Records written to the source in that time may be missing, and groups may "+
			"repeat work.", windowText(plan.Window))
		p.Line(`A group that only began to read a topic in that time skips its copied records if it resets to "latest": seek it first.`)
	} else {
		p.Line("Records written to the source since its last answer are missing. No group offsets are copied: this link is not a standby.")
		p.Line("A group that was not migrated before has no offsets here. With \"latest\" it skips what was copied: seek it first.")
		p.Line("Of the source's retention.groups, these topics have only groups that were migrated. " +
			"Name the others with `topic alter` first.")
	}
	if len(plan.Missing) > 0 {
		p.Line("Known to be missing:")
		writeObstacles(p, plan.Missing, true, nil)
	}
	var skipping []string
	for _, t := range plan.Topics {
		if t.Unused > 0 {
			skipping = append(skipping, t.Topic)
		}
	}
	if len(skipping) > 0 {
		p.Line("In each partition of %s, %s stay unused.", display.SomeNames(skipping), units.Plural(o.promotion.Skip, "offset"))
	}
}

func (o *promoteRun) writeResult(p *page, plan cutover.PromotionPlan, shown []cutover.GroupMigration) {
	writeChanges(p, plan.Raised, shown)
	// Repeat the warnings about group settings that were not copied, because the consumers are about to start.
	for _, settled := range plan.Settings {
		writeSettings(p, mirrorcall.SettingsResult{Group: settled.Group, NotCopied: settled.NotCopied})
	}
	for _, m := range plan.Raised {
		if m.Error != nil {
			p.Line("warning: group %s may stand below the start of a log. Stop its consumers, and run the command again.", m.Group)
		} else if m.Raised > 0 {
			p.Line("group %s: %s raised to the start of the log", m.Group, units.Plural(m.Raised, "offset"))
		}
	}
	if plan.Open {
		p.Line("%s and open for writes. Start the clients with the address of this cluster.", promotedText(plan))
		p.Line("`%s` names what is still written at the source.", cutover.StatusCommand(o.name))
	}
	if !o.promotion.Force { // Check again, because the final copy of the schemas ran after the plan was shown.
		o.warnOfMissingSchemas(p, plan)
	}
	writeUnmovedGroups(p, o.name, plan.Partial)
	if plan.Open && plan.Standby != "" {
		p.Line("This cluster has no standby now. Delete nothing at the old site until it has one, or a backup.")
	}
	if len(plan.Held) > 0 {
		p.Line("Retention by age and compaction wait for a day in %s.", display.SomeNames(plan.Held))
		p.Line("Lowering a topic's retention.ms or delete.retention.ms ends that wait, even if records are still unread.")
	}
}

// promotedText counts the topics that this run promoted or, if there are none, the topics promoted earlier.
func promotedText(plan cutover.PromotionPlan) string {
	if len(plan.Topics) == 0 {
		return units.Plural(len(plan.Before), "topic") + " promoted before,"
	}
	return units.Plural(len(plan.Topics), "topic") + " promoted"
}
