package groups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/plan"
)

// printMissed is the end of group describe.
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
			older = append(older, fmt.Sprintf("Older gaps in %s had %d more offset(s).\n", display.Clean(m.Topic), n))
		}
		seeks = append(seeks, m.Seeks()...)
	}
	if _, err := fmt.Fprintf(a.Streams.Out, "\nThe group has missed %d offset(s):\n", g.MissedOffsets()); err != nil {
		return err
	}
	if err := a.Grid([]any{"TOPIC", "PARTITION", "NOT-COMMITTED", "CAUSE", "TIME", "POSSIBLY-SKIPPED"}, grid); err != nil {
		return err
	}
	text := strings.Join(older, "")
	if len(seeks) > 0 {
		text += "To read what is still there, stop its consumers and run:\n  " + strings.Join(seeks, "\n  ") + "\n"
	}
	_, err := fmt.Fprintf(a.Streams.Out, "%sThis is shown until you run: %s\n", text, g.AcceptCommand())
	return err
}

const groupAcceptLong = `Accept that a group has missed records. Its gaps are then no longer shown by
group describe, the console, doctor and the metrics. No offset moves, and the
group may be running.

Run it after any group seek that group describe suggests: those commands go, too.
It needs the rights of a commit: Read on the group and on the topics.`

type groupAccept struct {
	topics      []string
	yes, dryRun bool
}

func (a *app) groupAcceptCommand() *cobra.Command {
	var o groupAccept
	cmd := &cobra.Command{Use: "accept GROUP", Short: "Accept that a group has missed records", Long: groupAcceptLong,
		Args: command.Words(1, 1), ValidArgsFunction: a.CompleteGroups,
		Example: "  holdfast group accept billing --dry-run\n  holdfast group accept billing --topic orders --yes",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return a.acceptMissed(ctx, args[0], o) })
		})}
	cmd.Flags().StringSliceVarP(&o.topics, "topic", "t", nil, "only these topics; may be repeated")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be accepted, but change nothing")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.CompleteTopics) // it fails only for a flag that does not exist
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// withMissed is a group with its gaps.
func (a *app) withMissed(ctx context.Context, name string) (*lag.Group, error) {
	list, err := a.lags(ctx, []string{name})
	if err != nil {
		return nil, err
	}
	unknown := a.source(describeMax).FindMissed(ctx, list)
	g := &list[0]
	switch {
	case len(unknown) > 0:
		return nil, fmt.Errorf("find what group %s has missed: %w", display.Clean(name), unknown[0].Err)
	case g.Err != nil && !g.IsNotFound():
		return nil, fmt.Errorf("group %s: %w", display.Clean(name), g.Err)
	}
	return g, nil
}

func (a *app) acceptMissed(ctx context.Context, name string, o groupAccept) error {
	g, err := a.withMissed(ctx, name)
	if err != nil {
		return err
	}
	if g.IsNotFound() {
		return fmt.Errorf("group %s: %w", display.Clean(name), kerr.GroupIDNotFound)
	}
	if len(o.topics) > 0 {
		g.Missed = slices.DeleteFunc(g.Missed, func(m lag.Missed) bool { return !slices.Contains(o.topics, m.Topic) })
	}
	results := []groupResult{}
	for _, m := range g.Missed {
		r := groupResult{Group: name, Topic: m.Topic, Result: "would-accept", Detail: fmt.Sprintf("%d missed offset(s)", m.Offsets)}
		if n := len(m.Seeks()); n > 0 {
			r.Detail += fmt.Sprintf("; group describe shows how to go back in %d partition(s)", n)
		}
		results = append(results, r)
	}
	if len(results) == 0 {
		a.Talk("group %s has no gaps to accept on %s", display.Clean(name), a.Target)
	}
	if o.dryRun || len(results) == 0 {
		return a.groupResults(results, nil)
	}
	for _, r := range results {
		a.Talk("%s: %s", display.Clean(r.where()), r.Detail)
	}
	question := fmt.Sprintf("Accepting removes the only trace of what group %s has missed on %s.", display.Clean(name), a.Target)
	if err := a.Confirm(o.yes, question); err != nil {
		return err
	}
	if err := a.source(describeMax).Accept(ctx, g); err != nil {
		return fmt.Errorf("accept what group %s has missed: %w", display.Clean(name), err)
	}
	return a.tellAccepted(ctx, name, results)
}

// tellAccepted looks again, since a topic keeps its gaps if they have grown after the plan.
func (a *app) tellAccepted(ctx context.Context, name string, results []groupResult) error {
	g, err := a.withMissed(ctx, name)
	if err != nil {
		return err
	}
	var firstErr error
	for i := range results {
		r := &results[i]
		r.Result, r.Detail = "accepted", ""
		if at := slices.IndexFunc(g.Missed, func(m lag.Missed) bool { return m.Topic == r.Topic }); at >= 0 {
			grown := fmt.Errorf("it has missed more meanwhile, and %d offset(s) are shown now: run the command again", g.Missed[at].Offsets)
			r.Result, r.Error, firstErr = "failed", grown.Error(), display.CmpOr(firstErr, grown)
		}
	}
	return a.groupResults(results, firstErr)
}

// warnOfDue tells where a seek goes back to records that are past their retention. Even for a named group, a pass of retention
// that is under way has asked before the seek.
func (a *app) warnOfDue(ctx context.Context, steps []plan.Step) {
	back := map[string]map[int32]int64{}
	for _, step := range steps {
		if step.To < step.From || step.From < 0 {
			display.Put(back, step.Topic, step.Partition, step.To)
		}
	}
	if due := a.source(describeMax).Due(ctx, back); len(due) > 0 {
		a.Talk("warning: the first records to be read in %s are due for deletion, and may go before the group comes to them; "+
			"to be sure, raise the topic's retention first", placesText(due))
	}
}
