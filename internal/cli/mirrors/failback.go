package mirrors

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failbacksteps"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const failbackLong = `This is a failback. First stop the topics' producers and consumers.

The command closes the topics here, waits for open transactions, writes the records that were committed
since the promotion to the source, in order and once, and sets the groups there to the matching records.
Then start the clients with the source's address. It deletes nothing. After an interruption, run it again.

The plan lists what does not go back: topics and groups that were created here, and settings, users, ACLs
and quotas that differ between the clusters.

It is the only command that writes to a source, and never uses the link's login: name the source and a
login with the --source-* flags.

--give-up opens the topics here again, if a failback was refused or is no longer wanted.`

// failbackRun holds the flags of one run of `mirror move-back`, which returns promoted topics to the source
// cluster.
type failbackRun struct {
	run
	source connect.SecondCluster
	// config is the client configuration for the source cluster, or nil if the source is not contacted.
	config        *ops.ClientConfig
	groups        []string
	giveUp, force bool
}

func failbackCommand(a *connect.App) *cobra.Command {
	o := &failbackRun{run: run{App: a}}
	cmd := &cobra.Command{Use: "move-back LINK", Aliases: []string{"failback"},
		Short: "Return promoted topics to the source, with their new records and their groups",
		Long:  failbackLong, Args: command.ArgRange(0, 1),
		Example: "  holdfast mirror move-back old --topics orders --source-brokers kafka-1:9092 --dry-run\n" +
			"  holdfast mirror move-back old --topics orders --source-config writer.properties\n" +
			"  holdfast mirror move-back old --topics orders --source-brokers kafka-1:9092 --give-up"}
	f := cmd.Flags()
	o.topicsFlag(cmd, "only the promoted topics that match this regular expression")
	o.source.Flags(a, cmd, "source")
	f.StringSliceVar(&o.groups, "groups", nil, "groups that must go back too, although they read only mirrors")
	a.CompleteFlag(cmd, "groups", a.CompleteGroups)
	f.BoolVar(&o.giveUp, "give-up", false, "open the topics here again")
	f.BoolVar(&o.force, "force", false, "with --give-up, also open topics that have gone back; they lack the records written to the "+
		"source since")
	o.waitFlag(cmd, "how long to wait for open transactions, and for a cluster that makes no progress")
	o.planFlags(cmd)
	cmd.MarkFlagsMutuallyExclusive("give-up", "groups")
	o.setHandler(cmd, o.prepare, o.work)
	// A failback reads records and groups, which the secret does not permit, so a normal connection is tried first.
	return connect.SecretIfDenied.For(cmd)
}

func (o *failbackRun) prepare([]string) error {
	switch {
	case o.force && !o.giveUp:
		return failure.Usagef("--force goes only with --give-up: no check of a failback can be skipped")
	case slices.Contains(o.groups, ""):
		return failure.Usagef("--groups: the name of a group is empty")
	case o.giveUp && !o.source.IsGiven():
		return nil
	}
	config, err := o.source.Config(o.App)
	o.config = &config
	return err
}

func (o *failbackRun) work(ctx context.Context, l cutover.Link) (err error) {
	way := failbacksteps.Failback{Link: l, Topics: o.topics, Groups: o.groups}
	if o.config != nil {
		if way.Source, err = o.source.Connect(ctx, o.App, *o.config); err != nil {
			return err
		}
		defer way.Source.Close()
	}
	if o.giveUp {
		return o.reopen(ctx, way)
	}
	return o.failBack(ctx, way)
}

func (o *failbackRun) failBack(ctx context.Context, way failbacksteps.Failback) error {
	plan, err := way.Plan(ctx)
	if err != nil {
		return err
	}
	write := func(p *page, wide bool) { writeFailbackPlan(p, plan, wide) }
	if len(plan.Obstacles) > 0 {
		return o.refuse(plan)
	}
	if o.dryRun {
		defer o.Talk(nothingChanged)
		return o.Show(plan, write)
	}
	if err := o.Preview(o.yes, write); err != nil {
		return err
	}
	question := fmt.Sprintf("This closes %s on %s, and writes records and offsets to %s.",
		units.Plural(len(plan.Topics), "topic"), o.Target,
		o.config.Target())
	if err := o.Confirm(o.yes || !plan.IsDue(), question); err != nil {
		return err
	}
	shown := plan
	if err := way.Execute(ctx, &plan); err != nil {
		if plan.Closed {
			o.Say("%s", staysClosed)
		}
		return err
	}
	if len(plan.Obstacles) > 0 {
		return o.refuse(plan)
	}
	return o.Show(plan, func(p *page, wide bool) {
		if !slices.EqualFunc(shown.Groups, plan.Groups, isSameMove) {
			p.Line("The offsets have changed since the plan was shown:")
			writeFailbackGroups(p, plan, wide)
		}
		records := int64(0)
		for _, t := range plan.Topics {
			records += t.Records
		}
		var unfinished []string
		for _, m := range plan.Groups {
			if len(m.Unmatched) > 0 {
				unfinished = append(unfinished, m.Group)
			}
		}
		if len(plan.Topics) > 0 {
			p.Line("The source has the %s written here, and the offsets of %s.", units.Plural(records, "record"),
				units.Plural(len(plan.Groups)-len(unfinished), "group"))
		}
		if len(unfinished) > 0 {
			p.Line("warning: not all offsets of these groups went back; set them at the source before they start: %s",
				display.SomeNames(unfinished))
		}
		writeSchemasLeft(p, plan.Schemas)
		p.Line("%s moved back, and closed here. Start the clients with the address of the source.",
			units.Plural(len(plan.Topics)+len(plan.Before), "topic"))
	})
}

func isSameMove(a, b failback.GroupReset) bool {
	return a.Group == b.Group && slices.Equal(a.Offsets, b.Offsets)
}

const staysClosed = "The topics stay closed here, with all their records. Run the command again, or with --give-up to open them."

func (o *failbackRun) refuse(plan failbacksteps.Plan) error {
	var list []cutover.Obstacle
	for _, x := range plan.Obstacles {
		list = append(list, cutover.Obstacle{Cause: x.Cause, Resource: x.Resource, Text: x.Text})
	}
	err := o.Show(plan, func(p *page, wide bool) {
		writeLost(p, plan)
		writeObstacles(p, list, wide, func(c mirrorsource.Cause) string { return failbacksteps.Fix(o.name, c) })
	})
	fix := "No topic was closed."
	if plan.Closed {
		fix = staysClosed
	}
	if len(plan.Lost) > 0 {
		fix = "Keep the closed topics. If they cannot go back, open them with --give-up --force, and run `holdfast mirror save`."
	}
	refusal := fmt.Errorf("the failback is refused: %s", display.Clean(plan.Obstacles[0].String()))
	return display.CmpOr(err, failure.WithFix(refusal, "%s", fix))
}

func writeLost(p *page, plan failbacksteps.Plan) {
	if len(plan.Lost) > 0 {
		p.Line("warning: the source has lost records since these went back, so this cluster may have the only copy: %s",
			display.SomeNames(plan.Lost))
	}
	if len(plan.Unchecked) > 0 {
		p.Line("Not checked, because the source has removed the last returned record: %s. `%s` warns if the link has a doubt.",
			display.SomeNames(plan.Unchecked), cutover.StatusCommand(plan.Link))
	}
}

func writeFailbackPlan(p *page, plan failbacksteps.Plan, wide bool) {
	writeLost(p, plan)
	if len(plan.Before) > 0 {
		p.Line("Moved back before: %s", display.SomeNames(plan.Before))
	}
	var rows, spans [][]any
	for _, t := range plan.Topics {
		rows = append(rows, []any{t.Topic, fmt.Sprint(len(t.Partitions)), fmt.Sprint(t.Records), fmt.Sprint(t.Records - t.Present),
			sizeText(t.Bytes)})
		for _, s := range t.Partitions {
			if wide || s.Differs() {
				spans = append(spans, []any{t.Topic, fmt.Sprint(s.Partition), offsetsText(s.From, s.To),
					offsetsText(s.SourceFrom, s.SourceTo)})
			}
		}
	}
	p.Grid([]any{"TOPIC", "PARTITIONS", "RECORDS", "TO WRITE", "SIZE"}, rows)
	writeSpans(p, plan, spans, wide)
	if plan.Schemas.IDs > 0 {
		p.Line("The source gets %s first.", units.Plural(plan.Schemas.IDs, "schema"))
	}
	writeSchemasLeft(p, plan.Schemas)
	for _, t := range plan.Topics {
		if t.Compacted {
			p.Line("%s is compacted: the source gets the surviving records and tombstones, and not the values that they replaced.", t.Topic)
		}
		if t.Adds > 0 {
			p.Line("%s gets %s more at the source.", t.Topic, units.Plural(t.Adds, "partition"))
		}
		if t.Surplus > 0 {
			p.Line("warning: %s has %s more at the source, so keys will go to other partitions there", t.Topic,
				units.Plural(t.Surplus, "partition"))
		}
	}
	writeFailbackGroups(p, plan, wide)
	writeDifferences(p, plan.Differences, wide)
}

// spansShown is the number of partitions that a failback plan lists without -O wide.
const spansShown = 12

func writeSpans(p *page, plan failbacksteps.Plan, rows [][]any, wide bool) {
	differs := slices.ContainsFunc(plan.Topics, func(t failbacksteps.Topic) bool {
		return slices.ContainsFunc(t.Partitions, failbacksteps.Span.Differs)
	})
	switch {
	case differs:
		p.Line("Offsets differ at the source: markers, aborted or compacted records and skipped offsets take none there.")
	case len(plan.Topics) > 0:
		p.Line("The records keep their offsets at the source.")
	}
	shown := len(rows)
	if !wide {
		shown = min(shown, spansShown)
	}
	p.Grid([]any{"TOPIC", "PARTITION", "OFFSETS HERE", "AT THE SOURCE"}, rows[:shown])
	if shown < len(rows) {
		p.Line("and %d more; -O wide lists them", len(rows)-shown)
	}
}

func offsetsText(from, to kafka.Offset) string {
	if from == to {
		return fmt.Sprintf("none, ends at %d", to)
	}
	return fmt.Sprintf("%d to %d", from, to-1)
}

func writeFailbackGroups(p *page, plan failbacksteps.Plan, wide bool) {
	var rows, offsets [][]any
	for _, m := range plan.Groups {
		rows = append(rows, []any{m.Group, fmt.Sprint(len(m.Offsets)), fmt.Sprint(len(m.Due()))})
		for _, x := range m.Offsets {
			was := "-"
			if x.Was != kafka.NoOffset {
				was = fmt.Sprint(x.Was)
			}
			offsets = append(offsets, []any{m.Group, x.Topic, fmt.Sprint(x.Partition), fmt.Sprint(x.Here), was, fmt.Sprint(x.There)})
		}
	}
	p.Grid([]any{"GROUP", "OFFSETS", "TO UPDATE"}, rows)
	if wide {
		p.Grid([]any{"GROUP", "TOPIC", "PARTITION", "HERE", "AT THE SOURCE", "BECOMES"}, offsets)
	}
	for _, m := range plan.Groups {
		lowered := slices.DeleteFunc(m.Due(), func(x failback.Offset) bool { return x.There > x.Was })
		if len(lowered) > 0 {
			p.Line("group %s is set back at the source, to where it is here: %s", m.Group, groupOffsetsText(lowered))
		}
		for _, x := range m.Unverified {
			p.Line("group %s: %s-%d: offset %d becomes %d, because the source may have other records than the group has read here",
				m.Group, x.Topic, x.Partition, x.Here, x.There)
		}
		if raised := slices.DeleteFunc(m.Due(), func(x failback.Offset) bool { return x.There <= x.Here }); len(raised) > 0 {
			p.Line("group %s begins at the start of the log, because the source has deleted records that it has not read: %s", m.Group,
				groupOffsetsText(raised))
		}
		if len(m.Further) > 0 {
			p.Line("group %s has gone on at the source, and stays there: %s", m.Group, groupOffsetsText(m.Further))
		}
		if len(m.Unmatched) > 0 {
			p.Line("warning: group %s gets no offsets in these topics, where the source has other records now: %s", m.Group,
				display.SomeNames(m.Unmatched))
		}
		if len(m.Starts) > 0 {
			var places []string
			for _, x := range m.Starts {
				places = append(places, fmt.Sprintf("%s-%d", x.Topic, x.Partition))
			}
			noun := "record"
			if m.Share {
				noun = "job"
			}
			p.Line("group %s has no offset here for %s that the source can use, and gets every %s that the source has there",
				m.Group, display.SomeNames(places), noun)
		}
		if len(m.Subscribed) > 0 {
			p.Line("group %s waits for %s, which the source does not have, and is subscribed to that there", m.Group,
				display.SomeNames(m.Subscribed))
			p.Line("  Kafka forgets such a subscription: there, start the workers before the first job comes.")
		}
		if len(m.Left) > 0 {
			p.Line("warning: group %s also has offsets in what stays here: %s", m.Group, display.SomeNames(m.Left))
		}
	}
	writeRedeliveries(p, plan.Redeliveries...)
	if len(plan.Staying) > 0 {
		p.Line("These groups stay here: %s. If one of them writes to these topics, stop it, and name it with --groups.",
			display.SomeNames(plan.Staying))
	}
}

func groupOffsetsText(offsets []failback.Offset) string {
	var list []string
	for _, x := range offsets {
		list = append(list, fmt.Sprintf("%s-%d at %d, and %d by this cluster", x.Topic, x.Partition, x.Was, x.There))
	}
	return display.SomeNames(list)
}

func (o *failbackRun) reopen(ctx context.Context, way failbacksteps.Failback) error {
	plan, err := way.PlanAbort(ctx, o.force)
	if err != nil {
		return err
	}
	if len(plan.Topics) == 0 {
		return o.Show(plan, func(p *page, _ bool) { p.Line("None of these topics is closed; %s.", nothingChanged) })
	}
	write := func(p *page, _ bool) {
		p.Line("To open here: %s", display.SomeNames(plan.Topics))
		if len(plan.Returned) > 0 {
			p.Line("warning: these had gone back, and lack what the source has taken since: %s", display.SomeNames(plan.Returned))
		}
		if way.Source == nil {
			p.Line("warning: the source is not asked, so the link may report records that were already returned as late writes. " +
				"`holdfast mirror save` leaves those out")
		}
	}
	if o.dryRun {
		defer o.Talk(nothingChanged)
		return o.Show(plan, write)
	}
	if err := o.Preview(o.yes, write); err != nil {
		return err
	}
	question := fmt.Sprintf("This opens %s on %s. No client may write to them at the source.",
		units.Plural(len(plan.Topics), "topic"), o.Target)
	if err := o.Confirm(o.yes, question); err != nil {
		return err
	}
	if err := way.Abort(ctx, &plan); err != nil {
		return err
	}
	return o.Show(plan, func(p *page, _ bool) {
		if plan.Present > 0 {
			p.Line("The source keeps the %s that it has got. A later failback continues after them.", units.Plural(plan.Present, "record"))
		}
		p.Line("%s open for writes here.", units.Plural(len(plan.Topics), "topic"))
	})
}
