package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/position"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

type groupSeek struct {
	to         string
	shift      int64
	fromFile   string
	toGroup    string
	topics     []string
	partitions []int32
	yes        bool
	dryRun     bool
	export     bool
	share      bool
	wasAgo     bool // wasAgo is true if `to` was given as a duration before now.
}

const groupSeekLong = `With --yes, the group must have no members: stop its consumers first. Consumers that use assign()
are not members, so the command cannot see them. If they keep running, they keep their positions and
commit them again.

Choose one of:
  --to start|end         the first record; after the last one
  --to N, +N, -N         an offset; N after the start; N before the end
  --to @TIME             the first record at or after a time: RFC 3339, a date (UTC),
                         milliseconds since 1970, or a duration ago: @-24h
  --shift N              N records after the committed offset, or before it with -N
  --from-file FILE       lines TOPIC,PARTITION,OFFSET (- is stdin), as --export and
                         Kafka's own tool write them. Of lines that begin with a
                         GROUP, only those of this group count
  --to-group GROUP       the offsets that another group has committed

An offset outside the partition becomes its first or last offset, as in Kafka. Unlike in rpk, a
number without @ is never a time, and is refused if it is beyond every end and looks like one. Without
--topic, the offsets are reset in all topics for which the group has committed offsets.

A reset erases the metadata that was committed with the offsets. The plan quotes it.

A share group's offsets are reset in the same way; its current offset is that of its first
unfinished record. The group forgets which later records it has finished, and their delivery counts.
AGAIN and SKIPPED are upper bounds. A group that does not exist yet becomes a consumer group, or
with --share a share group.`

const groupSeekExample = `  holdfast group seek billing --to @-24h                   preview
  holdfast group seek billing --to @-24h --yes
  holdfast group seek billing --to start --topic orders -p 0 --yes
  holdfast group seek billing --shift 0 --export > before.csv
  holdfast group seek billing --from-file before.csv --yes
  holdfast group seek workers --share --topic jobs --to start --yes`

func (a *app) groupSeekCommand() *cobra.Command {
	var o groupSeek
	cmd := &cobra.Command{Use: "seek GROUP", Aliases: []string{"reset-offsets", "reset"},
		Short: "Reset a consumer group's offsets; only shows the plan without --yes", Long: groupSeekLong, Example: groupSeekExample,
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteGroups,
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if f := cmd.Flags(); !f.Changed("to") && !f.Changed("shift") && !f.Changed("from-file") && !f.Changed("to-group") {
				return failure.Usagef("the target is missing: use --to, --shift, --from-file or --to-group")
			}
			if err := command.RefusePatterns(o.topics...); err != nil {
				return err
			}
			o.fixTime(a.Streams.Clock.Now())
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.seekGroup(ctx, adm, args[0], o) })
		})}
	f := cmd.Flags()
	f.StringVar(&o.to, "to", "", "start, end, N, +N, -N or @TIME")
	f.Int64Var(&o.shift, "shift", 0, "shift the offsets by this many records; a negative number shifts them back")
	f.StringVar(&o.fromFile, "from-file", "", "read TOPIC,PARTITION,OFFSET lines")
	f.StringVar(&o.toGroup, "to-group", "", "take the offsets of another group")
	f.StringSliceVarP(&o.topics, "topic", "t", nil, "only these topics, even if the group has committed nothing for them")
	f.Int32SliceVarP(&o.partitions, "partitions", "p", nil, "only these partitions")
	f.BoolVarP(&o.yes, "yes", "y", false, "do it")
	command.AddFlagAlias(cmd, "yes", "execute")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show the plan (the default)")
	f.BoolVar(&o.export, "export", false, "print the plan as TOPIC,PARTITION,OFFSET lines")
	f.BoolVar(&o.share, "share", false, "the group is a share group; needed only to create one")
	cmd.MarkFlagsMutuallyExclusive("to", "shift", "from-file", "to-group")
	cmd.MarkFlagsMutuallyExclusive("yes", "dry-run")
	a.CompleteFlag(cmd, "to", cobra.FixedCompletions([]string{"start", "end", "@-1h", "@-24h"}, cobra.ShellCompDirectiveNoFileComp))
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	a.CompleteFlag(cmd, "to-group", a.CompleteGroups)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// fixTime replaces a duration before now in --to with the time that it means, so that the plan can name the flag that repeats it.
func (o *groupSeek) fixTime(now time.Time) {
	to, err := position.ParseTarget(o.to, now)
	if err == nil && to.Date() != "" && position.IsRelative(o.to) {
		o.to, o.wasAgo = "@"+to.Time().UTC().Format("2006-01-02T15:04:05.999Z"), true
	}
}

// seekRow is one partition of a seek.
type seekRow struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"` // -1: nothing was committed
	To        int64  `json:"to"`
	Again     int64  `json:"again"`   // records that will be read once more
	Skipped   int64  `json:"skipped"` // records that will never be read
	Erased    string `json:"erased_metadata,omitempty"`
	Result    string `json:"result"` // would-seek, moved, failed
	Error     string `json:"error,omitempty"`
	Cluster   string `json:"cluster"` // its profile and address
}

func (a *app) seekGroup(ctx context.Context, adm *kadm.Client, group string, o groupSeek) error {
	s, err := plan.OffsetStateOf(ctx, adm, group)
	if err == nil && o.share {
		s, err = s.AsShare(ctx, adm)
	}
	if err != nil {
		return err
	}
	if s.Busy != nil && o.yes {
		return failure.WithFix(a.membersOf(ctx, group, *s.Busy),
			"Stop its consumers first; a consumer that was killed leaves the group after its session timeout. `%s` shows them.",
			shell.Holdfast("group describe", group))
	}
	if s.Busy != nil {
		a.Talk("warning: %v. Its offsets may still advance; stop its consumers before you use --yes", a.membersOf(ctx, group, *s.Busy))
	}
	wanted, err := a.seekTargets(ctx, adm, o, s)
	if err != nil {
		return err
	}
	move, err := s.PlanReset(ctx, adm, wanted, o.partitions)
	for _, step := range move.Steps {
		if step.Open >= 0 {
			a.Talk("warning: topic %s partition %d: a transaction has been open since offset %d, and the group will "+
				"miss its first records", display.Clean(step.Topic), step.Partition, step.Open)
		}
	}
	if err != nil {
		return err
	}
	switch {
	case len(move.Steps) == 0 && s.Exists:
		return failure.WithFix(fmt.Errorf("group %s has no offsets to reset", group),
			"The group has committed no matching offsets; name the topics with --topic to set offsets anyway.")
	case len(move.Steps) == 0:
		return failure.WithFix(fmt.Errorf("there is no group %s", group), "`holdfast group list` shows what exists; use --topic to create the group with offsets for these topics.")
	case !s.Exists && !o.yes:
		a.Talk("there is no group %s yet: --yes creates it %s; `holdfast group list` shows what exists", group, createdAs(s))
	case !s.Exists && !s.IsShare:
		a.Talk("there is no group %s yet: it is created %s", group, createdAs(s))
	}
	if move.IsShare && move.Unknown != nil {
		a.Talk("warning: AGAIN may be too low: %v", move.Unknown)
	}
	a.warnOfPastRetention(ctx, move.Steps)
	a.warnOfErasedMetadata(move.Steps)
	result := "would-seek"
	if o.yes {
		if err := move.Apply(ctx, adm); err != nil {
			return err
		}
		result = "moved"
	}
	var rows []seekRow
	var firstErr error
	for _, step := range move.Steps {
		r := seekRow{Group: group, Topic: step.Topic, Partition: step.Partition, From: step.From, To: step.To, Again: step.Again,
			Skipped: step.Skipped, Erased: step.Erased, Result: result, Cluster: a.Target}
		if step.Err != nil {
			r.Result, r.Error, firstErr = "failed", step.Err.Error(), display.CmpOr(firstErr, step.Err)
		}
		rows = append(rows, r)
	}
	return a.printSeek(rows, o, firstErr)
}

// warnOfErasedMetadata quotes the metadata of the first few offsets that have any. Apache Beam's exactly-once sink, for
// one, cannot start without it.
func (a *app) warnOfErasedMetadata(steps []plan.Step) {
	steps = slices.DeleteFunc(slices.Clone(steps), func(s plan.Step) bool { return s.Erased == "" })
	if len(steps) == 0 {
		return
	}
	a.Talk("warning: the reset erases the metadata of %s, in which an application may keep its state; -O json has all of it",
		units.Plural(len(steps), "offset"))
	for _, s := range steps[:min(len(steps), display.SomeShown)] {
		a.Talk("  topic %s partition %d: %.200q", display.Clean(s.Topic), s.Partition, s.Erased)
	}
}

func createdAs(s plan.GroupOffsetState) string {
	if s.IsShare {
		return "as a share group"
	}
	return "as a consumer group (for a share group, add --share)"
}

// membersOf is the error for a group that consumers are in.
func (a *app) membersOf(ctx context.Context, group string, g kadm.DescribedGroup) error {
	clients := map[string]bool{}
	for _, m := range g.Members {
		clients[display.Clean(m.ClientID)+" at "+display.Clean(m.ClientHost)] = true
	}
	who := slices.Sorted(maps.Keys(clients))
	const shown = 5
	if len(who) > shown {
		who = append(who[:shown], "...")
	}
	return fmt.Errorf("group %s is %s with %s: %s",
		display.Clean(group), a.stateOf(ctx, g), units.Plural(len(g.Members), "member"), strings.Join(who, ", "))
}

// seekTargets are the offsets that were asked for, before they are brought into
// the partitions' bounds.
func (a *app) seekTargets(ctx context.Context, adm *kadm.Client, o groupSeek, s plan.GroupOffsetState) (plan.Offsets, error) {
	var found plan.Offsets
	switch {
	case o.fromFile != "":
		var err error
		if found, err = a.readOffsets(o.fromFile, s.Group); err != nil {
			return nil, err
		}
	case o.toGroup != "":
		other, err := plan.ProgressOf(ctx, adm, o.toGroup)
		if err != nil {
			return nil, err
		}
		if found = plan.Shifted(other.Committed, 0); len(found) == 0 {
			return nil, failure.WithFix(fmt.Errorf("--to-group %s: that group has no committed offsets", o.toGroup), "`holdfast group list` shows what exists.")
		}
	case o.to == "":
		found = plan.Shifted(s.Committed, o.shift)
	default:
		return a.seekTo(ctx, adm, o, s)
	}
	for _, topic := range o.topics {
		if len(found[topic]) == 0 {
			return nil, fmt.Errorf("--topic %s: there is no offset to reset that topic to", display.Clean(topic))
		}
	}
	if len(o.topics) > 0 {
		maps.DeleteFunc(found, func(topic string, _ map[int32]int64) bool { return !slices.Contains(o.topics, topic) })
	}
	return found, nil
}

// seekTo is --to.
func (a *app) seekTo(ctx context.Context, adm *kadm.Client, o groupSeek, s plan.GroupOffsetState) (plan.Offsets, error) {
	to, err := position.ParseTarget(o.to, a.Streams.Clock.Now())
	if err != nil {
		return nil, failure.Usagef("--to %s: %v", o.to, err)
	}
	if to.Date() != "" {
		a.Talk("the target is the first record at or after %s", to.Date())
	}
	if warning := to.FutureWarning(a.Streams.Clock.Now()); warning != "" {
		a.Talk("warning: %s", warning)
	}
	return s.At(ctx, adm, to, o.topics)
}

// readOffsets reads the offsets that a file has for a group.
func (a *app) readOffsets(name, group string) (map[string]map[int32]int64, error) {
	const most = 64 << 20
	data, err := a.Streams.ReadText(name, most)
	if err != nil {
		return nil, fmt.Errorf("--from-file: %w", err)
	}
	found, err := offsetsOfGroup(string(data), group, a.Talk)
	if err != nil {
		return nil, failure.Usagef("--from-file %s %v", name, err)
	}
	return found, nil
}

func (a *app) printSeek(rows []seekRow, o groupSeek, firstErr error) error {
	if o.export {
		for _, r := range rows {
			if _, err := fmt.Fprintf(a.Streams.Out, "%s,%d,%d\n", r.Topic, r.Partition, r.To); err != nil {
				return err
			}
		}
		return firstErr
	}
	list := make([]any, len(rows))
	for i := range rows {
		list[i] = rows[i]
	}
	err := a.Print(command.Listing{Value: rows, Rows: list, Text: func(bool) error {
		var grid [][]any
		for _, r := range rows {
			from := "-"
			if r.From >= 0 {
				from = fmt.Sprint(r.From)
			}
			row := []any{display.Clean(r.Topic), r.Partition, from, r.To, r.Again, r.Skipped, r.Result}
			if r.Error != "" {
				row = append(row, r.Error)
			}
			grid = append(grid, row)
		}
		return a.Grid([]any{"TOPIC", "PARTITION", "FROM", "TO", "AGAIN", "SKIPPED", "RESULT"}, grid)
	}})
	if err != nil || firstErr != nil {
		return display.CmpOr(err, firstErr)
	}
	switch {
	case o.yes:
		a.Talk("offsets reset on %s", a.Target)
	case o.wasAgo:
		a.Talk("nothing was changed on %s; use --to %s --yes to apply this", a.Target, o.to)
	default:
		a.Talk("nothing was changed on %s; use --yes to apply this", a.Target)
	}
	return nil
}
