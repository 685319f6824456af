package archives

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const restoreLong = `Topics come back with their offsets, settings and the offsets of their groups. --all brings back
every topic, and users, ACLs and quotas, also into a new cluster that has only the same archive.url.
Without --point or --time, the command takes the newest point that has the topics.

A restore creates topics, and never overwrites one: --as gives it another name. In such a copy, groups
get their offsets only with --group-offsets. Consumers can read a topic while it is filled, and
producers can write when the restore has ended.

Every restore first adds the schemas of its point to the registry, with their ids. --schemas does only that.

--group restores only the committed offsets of one group, in the topics that exist here. It takes the
newest point that has offsets of the group. The group must have no members.

The exit status is 11 if --skip-existing or --group leaves a topic out because this cluster has only
a different topic with that name. It is also 11 if the group of --group keeps offsets in partitions
for which the point has none.

The cluster does the work, and goes on if this command is interrupted. Run it again to follow the same
restore. Deleting its topics cancels it.`

const restoreExample = `  holdfast archive restore --topic orders --as orders-before --time -2h
  holdfast archive restore --topic 'shop.*' --throttle 50MiB
  holdfast archive restore --schemas --time -2h
  holdfast archive restore --group billing
  holdfast archive restore --all --dry-run
  holdfast archive restore --all --from production --yes`

// restoreRun holds the flags and state of one run of `archive restore`.
type restoreRun struct {
	run
	pointSelector
	request  restore.Request
	noWait   bool
	throttle string
	group    string
}

func restoreCommand(a *connect.App) *cobra.Command {
	o := &restoreRun{run: run{App: a}}
	cmd := &cobra.Command{Use: "restore (--topic TOPIC | --all | --schemas | --group GROUP)",
		Short: "Bring back topics or the whole cluster from a restore point",
		Long:  restoreLong, Example: restoreExample, Args: command.ArgRange(0, 0)}
	f, wish := cmd.Flags(), &o.request.Options
	f.StringSliceVar(&o.request.Topics, "topic", nil, "the topic to restore, or a pattern such as 'shop.*'; may be repeated")
	f.StringVar(&wish.As, "as", "", "the name that the one topic gets")
	f.BoolVar(&wish.All, "all", false, "every topic, and users, ACLs, quotas and the settings of groups")
	f.BoolVar(&wish.OnlySchemas, "schemas", false, "only the schemas that the registry lacks, and no topic")
	f.BoolVar(&wish.SkipSchemas, "skip-schemas", false, "leave the schemas out, although records may need them")
	f.IntVarP(&wish.Replicas, "replicas", "r", 0, "replicas of each partition (default: as many as it had)")
	f.BoolVar(&wish.SkipExisting, "skip-existing", false, "leave out the topics that exist here")
	f.BoolVar(&wish.AllowIncomplete, "allow-incomplete", false, "take what the point has of partitions that are incomplete")
	f.BoolVar(&wish.GroupOffsets, "group-offsets", false, "give groups their offsets also in a topic that --as names")
	f.StringVar(&o.group, "group", "", "only the committed offsets of this group, and no topic")
	f.StringVar(&o.throttle, "throttle", "", "bytes a second that each broker may copy, such as 50MiB, or none")
	f.BoolVar(&o.noWait, "no-wait", false, "return when the restore has begun")
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	a.CompleteFlag(cmd, "group", a.CompleteGroups)
	o.pointFlags(cmd)
	o.idFlag(cmd)
	o.planFlags(cmd)
	return o.setHandler(cmd, func(cmd *cobra.Command, _ []string) error {
		if err := o.prepare(cmd); err != nil {
			return err
		}
		if o.group != "" {
			return o.restoreGroup(cmd)
		}
		return o.restoreWhenStarted(cmd)
	})
}

func (o *restoreRun) prepare(cmd *cobra.Command) error {
	given, topics, wish := cmd.Flags().Changed, o.request.Topics, o.request.Options
	isOne := len(topics) == 1 && !command.IsPattern(topics[0])
	switch {
	case given("group"):
		return o.prepareGroup(cmd)
	case wish.OnlySchemas && (wish.All || wish.SkipSchemas || given("topic") || given("throttle")):
		return failure.Usagef("--schemas restores only the schemas; leave out --topic, --all, --throttle and --skip-schemas")
	case wish.All == given("topic") && !wish.OnlySchemas:
		return failure.Usagef("say what to restore: either --topic TOPIC or --all, or only --schemas or --group GROUP")
	case given("topic") && (len(topics) == 0 || slices.Contains(topics, "")):
		return failure.Usagef("--topic is empty; name a topic")
	case given("as") && (!isOne || wish.As == ""):
		return failure.Usagef("--as needs a name, and exactly one --topic that is no pattern")
	case given("id") && !isOne:
		return failure.Usagef("--id needs exactly one --topic that is no pattern")
	case given("replicas") && wish.Replicas < 1:
		return failure.Usagef("--replicas %d: expected 1 or more", wish.Replicas)
	}
	if given("throttle") {
		rate, err := command.ParseRate(o.throttle)
		if err != nil {
			return err
		}
		o.request.Options.Throttle = &rate
	}
	err := o.parseSelection(cmd, o.Streams)
	o.request.Choice, o.request.Topics = o.choice, slices.Compact(slices.Sorted(slices.Values(topics)))
	return err
}

// restoreWhenStarted connects and runs the restore. It retries for up to restore.RetryTimeout, because the brokers of a
// new cluster close every connection until they have found each other.
func (o *restoreRun) restoreWhenStarted(cmd *cobra.Command) error {
	now := o.Streams.Clock
	for began, tries := now.Now(), 0; ; tries++ {
		connected := false
		err := o.withCluster(cmd, func(ctx context.Context, c restore.Cluster) error {
			connected = true
			return o.restore(ctx, c)
		})
		if connected || !o.mayBeStarting(err) || now.Since(began) >= restore.RetryTimeout {
			return err
		}
		if tries == 0 {
			o.Talk("waiting: the broker closes each connection, as it does until its cluster has started")
		}
		ctx, cancel := o.Interruptible(cmd.Context())
		goesOn := clock.Wait(ctx, now, time.Second, nil)
		if cancel(); !goesOn {
			return err
		}
	}
}

// mayBeStarting reports whether the connection error may come from a cluster that is still starting. It is false if
// nothing listens at any bootstrap address, which suggests a wrong address. All addresses are probed, because err
// names only one.
func (o *restoreRun) mayBeStarting(err error) bool {
	c, unread := o.ClientConfig()
	return unread == nil && (ops.IsUnavailable(err) || errors.Is(err, connect.ErrRefused)) && slices.ContainsFunc(c.Brokers, ops.Listens)
}

func (o *restoreRun) restore(ctx context.Context, c restore.Cluster) (err error) {
	if o.request.Topics, err = o.expandPatterns(ctx, c, o.request.Topics); err != nil {
		return err
	}
	plan, err := c.Plan(ctx, o.request)
	if err != nil {
		return err
	}
	write := func(p *page, wide bool) { o.writePlan(p, plan, wide) }
	if len(plan.Obstacles) > 0 {
		return display.CmpOr(o.Show(plan, write), refusal(plan))
	}
	o.yes = o.yes || plan.Resumed // A resumed restore was already confirmed when it began.
	question := fmt.Sprintf("This restores %s to %s.", units.Plural(len(plan.Topics), "topic"), o.Target)
	if len(plan.Topics) == 0 && plan.Schemas != nil {
		question = fmt.Sprintf("This restores %s to %s.", units.Plural(plan.Schemas.Added, "schema"), o.Target)
	}
	if agreed, err := o.confirmPlan(plan, write, question); !agreed {
		if err != nil {
			return err
		}
		return o.missingStatus(plan)
	}
	if err := o.execute(ctx, c, plan); err != nil {
		return err
	}
	return o.missingStatus(plan)
}

// missingStatus warns of the topics that the restore leaves out although the cluster lacks them, and returns the
// error that sets the exit status. It returns nil if there are no such topics.
func (o *restoreRun) missingStatus(plan restore.Plan) error {
	missing := plan.Missing()
	for _, t := range missing[:min(len(missing), display.SomeShown)] {
		o.Say("warning: topic %s is left out: %s", t.Name, t.Why)
	}
	if more := len(missing) - display.SomeShown; more > 0 {
		o.Say("warning: the plan names %s of that kind", units.Plural(more, "more topic"))
	}
	if len(missing) == 0 {
		return nil
	}
	return command.Exit(command.ExitUnknown)
}

func (o *restoreRun) execute(ctx context.Context, c restore.Cluster, shown restore.Plan) error {
	plan, err := c.Begin(ctx, o.request, shown)
	// Starting the restore can add warnings, for example about a user that the cluster refused to create.
	for _, text := range plan.Warnings {
		// Print only the warnings that the user has not already seen in the plan.
		if !slices.Contains(shown.Warnings, text) || o.yes && !o.IsText() {
			o.Say("warning: %s", text)
		}
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return failure.WithFix(errors.New("interrupted"), "The restore may have begun. Run the command again to go on with it.")
	case err != nil:
		return err
	case len(plan.Obstacles) > 0:
		return display.CmpOr(o.Show(plan, func(*page, bool) {}), refusal(plan))
	case plan.Number == 0:
		return o.Show(restoreResult{Plan: plan}, func(p *page, _ bool) {
			switch {
			case !o.request.Options.OnlySchemas:
				p.Line("No topic had to be restored.")
			case shown.Schemas.AddsAny():
				p.Line("The schemas are restored.")
			default:
				p.Line("No schema had to be restored. If the point is from after a loss, choose an earlier one with --time.")
			}
			suggestCheck(p, plan)
		})
	case o.noWait:
		return o.Show(restoreResult{Plan: plan}, func(p *page, _ bool) {
			p.Line("Restore %d has begun. `holdfast archive status` shows its progress.", plan.Number)
			suggestCheck(p, plan)
		})
	}
	return o.follow(ctx, c, plan)
}

// suggestCheck prints a hint to run `schema check`. The restore point may lack a schema that its cluster had lost
// or erased, or that was in another registry.
func suggestCheck(p *page, plan restore.Plan) {
	topic := "TOPIC"
	if len(plan.Topics) == 1 {
		topic = plan.Topics[0].As
	}
	if plan.Schemas != nil {
		p.Line("`%s` names the ids in its records that have no schema.", shell.Holdfast("schema check", topic))
	}
}

func refusal(plan restore.Plan) error {
	lines := make([]string, len(plan.Obstacles))
	for i, text := range plan.Obstacles {
		lines[i] = "- " + display.Clean(text)
	}
	return failure.WithFix(errors.New("the restore is refused, and nothing was changed"), "%s", strings.Join(lines, "\n"))
}

func (o *restoreRun) writePlan(p *page, plan restore.Plan, wide bool) {
	p.Line("From point %s in archive %s:", o.pointText(plan.Point), plan.Archive)
	var rows [][]any
	var incomplete []archivecall.PartitionError
	for _, t := range plan.Topics {
		rows = append(rows, []any{t.Name, t.As, fmt.Sprint(t.Partitions), fmt.Sprint(t.Replicas), fmt.Sprint(t.Offsets),
			units.Size(t.Bytes)})
		incomplete = append(incomplete, t.Incomplete...)
	}
	p.Grid([]any{"TOPIC", "AS", "PARTITIONS", "REPLICAS", "OFFSETS", "SIZE"}, rows)
	if wide {
		writeSettings(p, plan.Topics)
	}
	if o.request.Options.All {
		p.Line("Also: the offsets of %s, %s, %s, %s, and the settings of %s.",
			units.Plural(plan.Groups, "group"), units.Plural(plan.Users, "user"),
			units.Plural(plan.ACLs, "ACL"), units.Plural(plan.Quotas, "quota"), units.Plural(plan.GroupSettings, "group"))
	} else if plan.GroupSettings > 0 {
		p.Line("Also: the offsets of %s, and the settings of %s.",
			units.Plural(plan.Groups, "group"), units.Plural(plan.GroupSettings, "group"))
	} else if plan.Groups > 0 {
		p.Line("Also: the offsets of %s.", units.Plural(plan.Groups, "group"))
	}
	if s := plan.Schemas; s != nil {
		p.Line("Schemas: the point has %d; the registry here gets %d of them, and %s.",
			s.InPoint, s.Added, units.Plural(s.Subjects, "subject"))
		p.Line("A schema that was erased here comes back if the point has it.")
	}
	for _, t := range plan.Topics {
		if t.Attached {
			p.Line("attached: %s is tiered, so its records stay in the store and take no room on the disks.", t.As)
		}
		if t.Evicts {
			p.Line("tiered: %s is evicted while it is copied. It needs room for its local retention, which is not counted below.", t.As)
		}
	}
	if plan.Throttle > 0 {
		p.Line("Throttle: %s.", command.RateText(plan.Throttle))
	}
	for _, x := range plan.Skipped {
		p.Line("left out: %s: %s", x.Name, x.Why)
	}
	writeNotes(p, "incomplete", incomplete, wide)
	for _, text := range plan.Warnings {
		p.Line("warning: %s", text)
	}
	if plan.Resumed {
		p.Line("This is restore %d, which an earlier command has begun.", plan.Number)
		return
	}
	if len(plan.Topics) > 0 {
		p.Line("Disks: %s.", plan.Room)
	}
	if plan.Room.IsShort() {
		p.Line("warning: that does not fit, and full disks refuse all producers. Add disks, or restore fewer topics or --replicas")
	}
}

func writeSettings(p *page, topics []archivecall.PlannedTopic) {
	var rows [][]any
	for _, t := range topics {
		for _, key := range slices.Sorted(maps.Keys(t.Settings)) {
			rows = append(rows, []any{t.As, key, t.Settings[key]})
		}
	}
	p.Grid([]any{"TOPIC", "SETTING", "VALUE"}, rows)
}
