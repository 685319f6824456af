package mirrors

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const createLong = `Each topic becomes a mirror: consumers can read it, and only the link writes to it until "mirror
promote". It follows the partitions, the retention and the compaction of its source.

A link is named in the settings of every broker: mirror.link.LINK.bootstrap.servers, and a Kafka
client's settings for TLS and SASL under the same prefix. The source is never changed.

--topics is a regular expression for whole names, and a comma means "or". Run the command again
to add topics, or to copy one anew that was deleted: its groups then keep their offsets.
The cluster does the copying; "mirror status" shows how far it is.`

const standbyLong = `Every topic that matches becomes a mirror, now or later, and the offsets of their groups are copied
every 10 seconds. Those groups belong to the source, so consumers here need other names.

"mirror status" shows the replication lag (RPO), and "mirror promote --force" fails over. Run the
command again to replace the pattern; mirrors that no longer match go on.`

const topicsUsage = `a regular expression for whole names, such as orders,payments or 'shop\..*'`

// createRun holds the flags of one run of `mirror create` or `mirror standby`.
type createRun struct {
	run
	creation cutover.CreateRequest
	throttle string
}

func createCommand(a *connect.App) *cobra.Command {
	o := &createRun{run: run{App: a}}
	cmd := &cobra.Command{Use: "create LINK --topics PATTERN", Short: "Copy topics from another cluster, with the same offsets",
		Long: createLong, Args: command.ArgRange(0, 1),
		Example: "  holdfast mirror create old --topics '.*' --dry-run\n" +
			"  holdfast mirror create old --topics orders,payments --throttle 50MiB"}
	cmd.Flags().IntVarP(&o.creation.Replicas, "replicas", "r", 0, "replicas of each partition (default: as for a new topic)")
	o.flags(cmd, o.create)
	return cmd
}

func standbyCommand(a *connect.App) *cobra.Command {
	o := &createRun{run: run{App: a}}
	cmd := &cobra.Command{Use: "standby LINK --topics PATTERN", Short: "Follow the topics and groups of another cluster, to fail over",
		Long: standbyLong, Args: command.ArgRange(0, 1), Example: "  holdfast mirror standby main --topics '.*'"}
	o.flags(cmd, o.standby)
	return cmd
}

func (o *createRun) flags(cmd *cobra.Command, f func(context.Context, cutover.Link) error) {
	o.topicsFlag(cmd, topicsUsage)
	_ = cmd.MarkFlagRequired("topics")
	cmd.Flags().StringVar(&o.throttle, "throttle", "", "bytes a second that each broker may copy for the link, such as 50MiB, or none")
	o.planFlags(cmd)
	o.setHandler(cmd, func([]string) error {
		if o.creation.Topics = o.topics; cmd.Flags().Changed("replicas") && o.creation.Replicas < 1 {
			return failure.Usagef("--replicas %d: expected 1 or more", o.creation.Replicas)
		}
		if !cmd.Flags().Changed("throttle") {
			return nil
		}
		rate, err := command.ParseRate(o.throttle)
		o.creation.Throttle = &rate
		return err
	}, f)
}

func (o *createRun) create(ctx context.Context, l cutover.Link) error {
	plan, err := l.PlanCopy(ctx, o.creation)
	if err != nil {
		return err
	}
	if len(plan.Topics) == 0 {
		for _, text := range plan.PatternWarnings {
			o.Say("warning: %s", text)
		}
		return failure.WithFix(fmt.Errorf("no topic at the source of link %s matches %s", l.Name, cutover.Quoted(o.topics.String())),
			"The pattern is for whole names. `%s` lists the topics that the link's user may see.",
			shell.Holdfast("mirror check", l.Name).With("-O", "wide"))
	}
	due := len(plan.NamesWith(cutover.ToCreate))
	question := fmt.Sprintf("This copies %s to %s.", units.Plural(due, "topic"), o.Target)
	return o.execute(&plan, due+len(plan.Groups) > 0, question, func() (string, error) {
		err := l.Create(ctx, o.creation, &plan)
		if n := len(plan.NamesWith(cutover.Created)); n > 0 {
			return fmt.Sprintf("%s created; `%s` shows the progress", units.Plural(n, "mirror"), cutover.StatusCommand(l.Name)), err
		}
		if len(plan.Groups) > 0 {
			return "no mirror was created; only offsets of groups were left to do", err
		}
		return "no mirror was created", err
	})
}

func (o *createRun) standby(ctx context.Context, l cutover.Link) error {
	o.creation.Standby = true
	plan, err := l.PlanCopy(ctx, o.creation)
	if err != nil {
		return err
	}
	pattern := cutover.Quoted(o.topics.String())
	question := fmt.Sprintf("This makes %s a standby of link %s.", o.Target, l.Name)
	if plan.Pattern != "" && plan.Pattern != o.topics.String() {
		plan.Replaces = plan.Pattern
		question = fmt.Sprintf("This changes the pattern of link %s from %s to %s.", l.Name, cutover.Quoted(plan.Pattern), pattern)
	}
	return o.execute(&plan, plan.Pattern != o.topics.String(), question, func() (string, error) {
		plan.Pattern = o.topics.String()
		return fmt.Sprintf("link %s is a standby of %s; `%s` shows the replication lag (RPO)",
				l.Name, pattern, cutover.StatusCommand(l.Name)),
			l.SetStandby(ctx, o.creation)
	})
}

// execute shows the plan, asks for confirmation and applies `change`. Refused topics do not stop the others, but
// make the command fail at the end.
func (o *createRun) execute(plan *cutover.CopyPlan, isNew bool, question string, change func() (string, error)) error {
	write := func(p *page, _ bool) { writeCopyPlan(p, *plan) }
	if o.dryRun {
		if err := o.Show(plan, write); err != nil {
			return err
		}
		o.Talk(nothingChanged)
		return o.reportRefusals(*plan)
	}
	if err := o.Preview(o.yes, write); err != nil {
		return err
	}
	if err := o.Confirm(o.yes || !isNew, question); err != nil {
		return err
	}
	done, err := change()
	if err != nil {
		return err
	}
	if err := o.Show(plan, func(p *page, _ bool) { p.Line("%s", done) }); err != nil {
		return err
	}
	return o.reportRefusals(*plan)
}

func (o *createRun) reportRefusals(plan cutover.CopyPlan) (err error) {
	for _, t := range plan.Topics {
		if t.Error != nil {
			o.Say("error: %s: %s", t.Topic, t.Error.Text)
			err = command.Exit(command.ExitFailed)
		}
	}
	if failed := o.failedMoves(plan.Groups); failed != nil {
		o.Say("Stop these groups here, and run the command again: until then they lack the offsets that they had in the deleted copy.")
		return failed
	}
	return err
}

var stepWords = map[cutover.TopicResult]string{cutover.ToCreate: "copy", cutover.Exists: "is a mirror already",
	cutover.Promoted: "is promoted already", cutover.Refused: "refused"}

func writeMirrorTopics(p *page, topics []cutover.PlannedMirror) {
	var rows [][]any
	for _, t := range topics {
		replicas := "-"
		if t.Replicas > 0 {
			replicas = fmt.Sprint(t.Replicas)
		}
		rows = append(rows, []any{t.Topic, fmt.Sprint(t.Partitions), replicas, sizeText(t.Bytes), stepWords[t.Result]})
	}
	p.Grid([]any{"TOPIC", "PARTITIONS", "REPLICAS", "SIZE", "PLAN"}, rows)
}

func writeCopyPlan(p *page, plan cutover.CopyPlan) {
	writeMirrorTopics(p, plan.Topics)
	if len(plan.Groups) > 0 {
		p.Line("These groups keep the offsets that they had in the deleted copy. Start them when the new one has caught up:")
		writeMoves(p, plan.Groups, false)
	}
	if plan.Replaces != "" {
		p.Line("This pattern replaces %s. The mirrors that exist go on.", cutover.Quoted(plan.Replaces))
	}
	if plan.Unmatched.Count > 0 {
		p.Line("The pattern leaves out %s of the source: %s", units.Plural(plan.Unmatched.Count, "topic"), plan.Unmatched)
	}
	for _, text := range plan.PatternWarnings {
		p.Line("warning: %s", text)
	}
	p.Line("Disks: %s.", plan.Room)
	if len(plan.Tiered) > 0 {
		p.Line("warning: %s: %s", display.SomeNames(plan.Tiered), cutover.TieredWarning)
	}
	if plan.Room.IsShort() {
		p.Line("warning: the copy does not fit. It pauses when a disk is full, and that disk then refuses the writes of other topics, too")
	}
	if len(plan.Unidentified) > 0 {
		p.Line("warning: %s", cutover.UnidentifiedWarning)
	}
	var texts []string
	warned := map[string][]string{}
	for _, t := range plan.Topics {
		if t.Warning != "" && warned[t.Warning] == nil {
			texts = append(texts, t.Warning)
		}
		warned[t.Warning] = append(warned[t.Warning], t.Topic)
	}
	for _, text := range texts {
		p.Line("warning: %s: %s", display.SomeNames(warned[text]), text)
	}
}
