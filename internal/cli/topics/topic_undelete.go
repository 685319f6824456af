package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

const topicUndeleteLong = "The topic returns with its records, its settings and the offsets of its groups.\n" +
	"`holdfast topic list --deleted` shows which are kept. Of several with one name, the\n" +
	"last one that was deleted comes back, unless --id names another. If the last one is a partial\n" +
	"copy, as after a cancelled restore, --id is needed.\n\n" +
	"If another topic has had the name since, its clients would go on at their offsets in this\n" +
	"one. Then choose a new name with --as, or stop those clients and add --force.\n\n" +
	"Consumers continue at their committed offsets, also those that were started while the topic\n" +
	"was gone. With --as, first stop those that already ask for the new name and choose their\n" +
	"partitions themselves (assign): they would begin at auto.offset.reset, and commit that.\n\n" +
	"Afterwards retention.ms and compaction wait for as long as the topic was deleted."

var errNotUndeleted = errors.New("the topic was not undeleted")

type topicUndelete struct {
	*App
	as, id        string
	force, dryRun bool
}

func topicUndeleteCommand(a *App) *cobra.Command {
	o := &topicUndelete{App: a}
	cmd := &cobra.Command{Use: "undelete NAME", Short: "Bring a deleted topic back", Long: topicUndeleteLong,
		Args: command.ArgRange(1, 1), ValidArgsFunction: completeDeletedNames(a),
		Example: "  holdfast topic undelete orders\n  holdfast topic undelete orders --as orders-old     if the name has been used since",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			switch {
			case command.IsPattern(args[0]):
				return failure.Usagef("%q: expected the name of one topic, not a pattern", args[0])
			case cmd.Flags().Changed("as") && o.as == "":
				return failure.Usagef("--as: expected a name")
			}
			if err := checkID(cmd, o.id); err != nil {
				return err
			}
			return a.Ask(cmd, func(ctx context.Context, _ *kadm.Client) error { return o.run(ctx, args[0]) })
		})}
	f := cmd.Flags()
	f.StringVar(&o.as, "as", "", "the name that it gets, in place of the one that it had")
	a.CompleteFlag(cmd, "as", cobra.NoFileCompletions)
	idFlag(a, cmd, &o.id, "which of several deleted topics of this name; the default is the last one")
	f.BoolVar(&o.force, "force", false, "take the old name although another topic has had it since; stop that topic's clients first")
	f.BoolVar(&o.dryRun, "dry-run", false, "let the broker check the request, but change nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o *topicUndelete) run(ctx context.Context, name string) error {
	deleted, err := fetchDeleted(ctx, o.App)
	if err != nil {
		return err
	}
	all, err := deleted.chosen([]string{name}, o.id)
	if err != nil {
		return o.addArchiveHint(ctx, err, name)
	}
	t := all[len(all)-1]
	if len(all) > 1 && t.Partial {
		return o.lastIsPartial(all)
	}
	if t.Partial {
		o.Say("warning: %s", partialText(t))
	}
	if len(all) > 1 {
		o.Talk("%d deleted topics are called %s. This is the last one; `%s` shows the ids of the others, for --id.",
			len(all), display.Clean(name), commandHere(o.App, "topic list", name).With("--deleted"))
	}
	if o.as != "" && o.as != name && slices.ContainsFunc(deleted.all, func(d reassignment.DeletedTopic) bool { return d.Topic == o.as }) {
		o.Say("warning: a deleted topic was called %s, too. Restart its consumers: one that keeps its position may skip records here.",
			display.Clean(o.as))
	}
	answer, err := ops.Undeletion{ID: t.ID, Name: cmp.Or(o.as, name), Force: o.force, DryRun: o.dryRun}.Send(ctx, o.Conn)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		// Hide the error code: its generic advice is about creating topics, and the broker's message already says
		// what to do.
		refusal := errNotUndeleted
		if errors.Is(err, kerr.TopicAlreadyExists) && cmp.Or(o.as, name) == name {
			refusal = o.nameInUse(t)
		}
		return o.results([]topicResult{failed(name, err, display.Deref(answer.ErrorMessage))}, refusal)
	}
	if warning := display.Deref(answer.ErrorMessage); warning != "" {
		o.Say("warning: %s: %s", display.Clean(cmp.Or(o.as, name)), display.Clean(warning))
	}
	r := topicResult{Topic: cmp.Or(o.as, name), ID: t.ID, Result: "undeleted",
		Detail: fmt.Sprintf("%s, deleted at %s", units.Plural(t.Partitions, "partition"), timeText(t.DeletedAt))}
	if r.Topic != name {
		r.Detail += " as " + display.Clean(name)
	}
	if o.dryRun {
		r.Result = "would-undelete"
	}
	return o.resultsHere([]topicResult{r}, nil)
}

// lastIsPartial returns an error that lists the deleted topics of one name, when the newest is a partial copy. The
// user has to choose, because the copy may contain writes that the original lacks.
func (o *topicUndelete) lastIsPartial(all []reassignment.DeletedTopic) error {
	var choices strings.Builder
	for _, t := range all {
		undelete, what := commandHere(o.App, "topic undelete", t.Topic).With("--id="+t.ID), "The topic"
		if t.Partial {
			what = "The partial copy"
		}
		if o.as != "" {
			undelete = undelete.With("--as", o.as)
		} else if t.Reused {
			undelete = undelete.With("--force")
		}
		fmt.Fprintf(&choices, "\n%s that was deleted at %s (%s):\n  %s",
			what, timeText(t.DeletedAt), units.Size(t.Bytes), undelete)
	}
	return failure.WithFix(fmt.Errorf("%d deleted topics are called %s, and the last one is a partial copy, which may lack records",
		len(all), display.Clean(all[0].Topic)), "Choose one by its id. Before --force, stop the clients of the copy.%s", &choices)
}

// nameInUse returns the error for an undelete whose name is taken, with commands that resolve it. The commands use
// --id, because once the other topic is deleted too, the name alone would select that topic.
func (o *topicUndelete) nameInUse(t reassignment.DeletedTopic) error {
	undelete := func() shell.Command { return commandHere(o.App, "topic undelete", t.Topic).With("--id", t.ID) }
	return failure.WithFix(errNotUndeleted,
		"To have both topics:\n  %s\nTo put it in the place of the other one, stop that topic's clients, and then:\n  %s\n  %s",
		undelete().With("--as", t.Topic+"-old"), commandHere(o.App, "topic delete", t.Topic), undelete().With("--force"))
}
