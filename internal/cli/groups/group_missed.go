package groups

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
)

// printMissed prints the last section of `group describe`: the offset ranges that the group has missed, and the
// commands to read or accept them.
func (a *app) printMissed(g lag.Group) error {
	if len(g.Missed) == 0 {
		return nil
	}
	var grid [][]any
	var older, seeks []string
	for _, m := range g.Missed {
		for _, x := range m.Gaps {
			skipped := "-"
			if x.Skipped != nil {
				skipped = x.Skipped.Text()
			}
			grid = append(grid, []any{display.Clean(m.Topic), x.Partition, x.Text(), x.Cause, x.Time().Format(time.RFC3339), skipped})
		}
		if n := m.Unlisted(); n > 0 {
			older = append(older, fmt.Sprintf("Older gaps in %s had %s.\n", display.Clean(m.Topic), units.Plural(n, "more offset")))
		}
		seeks = append(seeks, m.Seeks()...)
	}
	if _, err := fmt.Fprintf(a.Streams.Out, "\nThe group has missed %s:\n", units.Plural(g.MissedOffsets(), "offset")); err != nil {
		return err
	}
	if err := a.Grid([]any{"TOPIC", "PARTITION", "NOT-COMMITTED", "CAUSE", "TIME", "POSSIBLY-SKIPPED"}, grid); err != nil {
		return err
	}
	text := strings.Join(older, "")
	if len(seeks) > 0 {
		text += g.MissedDoubt() + "\n"
		text += "To read what is still there, stop its consumers, check this plan, and apply it with --yes:\n  " +
			strings.Join(seeks, "\n  ") + "\n"
	}
	_, err := fmt.Fprintf(a.Streams.Out, "%sThis is shown until you run: %s\n", text, g.AcceptCommand())
	return err
}

const groupAcceptLong = `Accepted records are no longer shown by "group describe", the console, doctor and the metrics. No
offset changes, and the group may be running. A pattern chooses among the groups that have missed
records. Until the group commits again, records that were deleted after its committed offset still
count as expired unread.

If "group describe" suggests a "group seek" command, run that first: accepting also removes the
suggestion. It needs the same permissions as an offset commit: Read on the group and on the topics.`

type groupAccept struct {
	topics      []string
	yes, dryRun bool
}

func (a *app) groupAcceptCommand() *cobra.Command {
	var o groupAccept
	cmd := &cobra.Command{Use: "accept GROUP...", Short: "Accept that a group has missed records", Long: groupAcceptLong,
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.CompleteGroups,
		Example: "  holdfast group accept billing --dry-run\n  holdfast group accept billing --topic orders --yes\n" +
			"  holdfast group accept 'console-consumer-*' load-test --yes",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.acceptMissed(ctx, args, o) })
		})}
	cmd.Flags().StringSliceVarP(&o.topics, "topic", "t", nil, "only these topics; may be repeated")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be accepted, but change nothing")
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// withMissed returns the named groups together with their gaps (the offset ranges that they have missed). A group
// has Err set if its gaps could not be fetched.
func (a *app) withMissed(ctx context.Context, names []string) ([]lag.Group, error) {
	list, err := a.lags(ctx, names)
	if err != nil {
		return nil, err
	}
	for i := range list {
		if unknown := a.source(describeMax).FindMissed(ctx, list[i:i+1]); len(unknown) > 0 {
			list[i].Err = fmt.Errorf("find what it has missed: %w", unknown[0].Err)
		}
	}
	return list, nil
}

// groupsToAccept replaces each glob pattern in `names` with the matching groups that have missed records. A pattern
// that matches no group is not an error, so that a script can repeat the command.
func (a *app) groupsToAccept(ctx context.Context, names []string) (chosen []string, err error) {
	var withGaps []string
	if slices.ContainsFunc(names, command.IsPattern) {
		if withGaps, err = a.source(describeMax).WithMissed(ctx); err != nil {
			return nil, fmt.Errorf("list the groups that have gaps: %w", err)
		}
	}
	for _, name := range names {
		found := []string{name}
		if command.IsPattern(name) && !slices.Contains(withGaps, name) {
			if _, err := path.Match(name, ""); err != nil {
				return nil, failure.Usagef("%q is not a valid pattern; use * for any characters, ? for one, [ab] for a or b", name)
			}
			found = slices.DeleteFunc(slices.Clone(withGaps), func(group string) bool {
				matches, err := path.Match(name, group)
				return err != nil || !matches
			})
		}
		chosen = append(chosen, found...)
	}
	slices.Sort(chosen)
	return slices.Compact(chosen), nil
}

// acceptRun holds the plan and the results of one run of `group accept`.
type acceptRun struct {
	groups   []lag.Group // groups are the groups that have missed offset ranges to accept.
	results  []groupResult
	firstErr error
}

func (x *acceptRun) fail(group, topic string, err error) {
	x.results = append(x.results, groupResult{Group: group, Topic: topic, Result: "failed", Error: err.Error()})
	x.firstErr = display.CmpOr(x.firstErr, fmt.Errorf("group %s: %w", display.Clean(group), err))
}

// planned returns one "would-accept" result for each group and topic with missed offsets.
func (x *acceptRun) planned() (results []groupResult) {
	for _, g := range x.groups {
		for _, m := range g.Missed {
			r := groupResult{Group: g.Group, Topic: m.Topic, Result: "would-accept", Detail: units.Plural(m.Offsets, "missed offset")}
			if n := len(m.Seeks()); n > 0 {
				r.Detail += "; group describe shows how to go back in " + units.Plural(n, "partition")
			}
			results = append(results, r)
		}
	}
	return results
}

func (a *app) planAcceptance(ctx context.Context, names, topics []string) (*acceptRun, error) {
	x := &acceptRun{results: []groupResult{}}
	names, err := a.groupsToAccept(ctx, names)
	if err != nil || len(names) == 0 {
		return x, err
	}
	list, err := a.withMissed(ctx, names)
	for _, g := range list {
		g.Missed = slices.DeleteFunc(g.Missed, func(m lag.Missed) bool { return len(topics) > 0 && !slices.Contains(topics, m.Topic) })
		switch {
		case errors.Is(g.Err, kerr.GroupIDNotFound):
			return nil, fmt.Errorf("group %s: %w", display.Clean(g.Group), g.Err)
		case g.Err != nil:
			x.fail(g.Group, "", g.Err)
		case len(g.Missed) > 0:
			x.groups = append(x.groups, g)
		}
	}
	return x, err
}

func (a *app) acceptMissed(ctx context.Context, names []string, o groupAccept) error {
	x, err := a.planAcceptance(ctx, names, o.topics)
	if err != nil {
		return err
	}
	if len(x.groups) > 0 {
		if err := a.RequireTopics(ctx, topicsWithout(x.planned(), o.topics)); err != nil {
			return err
		}
	}
	if len(x.groups) == 0 && x.firstErr == nil {
		a.Talk("group %s has no missed records to accept on %s", display.Clean(strings.Join(names, ", ")), a.Target)
	}
	if o.dryRun || len(x.groups) == 0 {
		return a.groupResults(append(x.results, x.planned()...), x.firstErr)
	}
	for _, r := range x.planned() {
		a.Talk("%s: %s", display.Clean(r.where()), r.Detail)
	}
	who := fmt.Sprintf("%d groups have", len(x.groups))
	if len(x.groups) == 1 {
		who = fmt.Sprintf("group %s has", display.Clean(x.groups[0].Group))
	}
	if err := a.Confirm(o.yes, fmt.Sprintf("Accepting removes the only trace of what %s missed on %s.", who, a.Target)); err != nil {
		return err
	}
	for i := range x.groups {
		a.acceptGroup(ctx, x, &x.groups[i])
	}
	return a.groupResults(x.results, x.firstErr)
}

// acceptGroup asks the coordinator to forget the offset ranges that the group `g` has missed (for example, records
// deleted before the group consumed them), and adds the results to `x`. The coordinator keeps a topic's ranges if the
// group has missed more of that topic since `g` was fetched. So acceptGroup fetches the ranges again, and reports a
// failure for each requested topic that still has ranges.
func (a *app) acceptGroup(ctx context.Context, x *acceptRun, g *lag.Group) {
	source, after := a.source(describeMax), []lag.Group{{Group: g.Group}}
	if err := source.Accept(ctx, g); err != nil {
		x.fail(g.Group, "", err)
		return
	}
	if unknown := source.FindMissed(ctx, after); len(unknown) > 0 {
		x.fail(g.Group, "", fmt.Errorf("find what is left of its gaps: %w", unknown[0].Err))
		return
	}
	left := after[0].Missed
	for _, m := range g.Missed {
		at := slices.IndexFunc(left, func(l lag.Missed) bool { return l.Topic == m.Topic })
		if at < 0 {
			x.results = append(x.results, groupResult{Group: g.Group, Topic: m.Topic, Result: "accepted"})
			continue
		}
		x.fail(g.Group, m.Topic,
			fmt.Errorf("it has missed more meanwhile, and %s shown now: run the command again",
				units.PluralAs(left[at].Offsets, "offset is", "offsets are")))
	}
}

// warnOfPastRetention prints a warning if a seek goes back to records that are already past their retention. Even a
// group listed in retention.groups may lose these records, because a running retention pass has read the group's
// offsets before the seek.
func (a *app) warnOfPastRetention(ctx context.Context, steps []plan.Step) {
	back := map[string]map[int32]int64{}
	for _, step := range steps {
		if step.To < step.From || step.From < 0 {
			display.Put(back, step.Topic, step.Partition, step.To)
		}
	}
	due, err := a.source(describeMax).PastRetention(ctx, back)
	if err != nil {
		a.Talk("warning: it is unknown whether the first records to be read are due for deletion: %v", err)
	}
	if len(due) > 0 {
		a.Talk("warning: the first records to be read in %s are due for deletion, and may go before the group comes to them; "+
			"to be sure, raise the topic's retention first", partitionsText(due))
	}
}
