package topics

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const topicDeleteLong = "A deleted topic's name is free at once. The cluster keeps the topic for topic.delete.retention.ms, a\n" +
	"day by default, and `holdfast topic undelete` brings it back. It is purged sooner if its disk space\n" +
	"is needed. The command says beforehand if the deletion will be final.\n\n" +
	healthcheck.PositionsAfterDeletion + "\n\n" + groupsAfterPurge

type topicDelete struct {
	*App
	now, yes, dryRun bool
}

func topicDeleteCommand(a *App) *cobra.Command {
	o := &topicDelete{App: a}
	cmd := &cobra.Command{Use: "delete NAME...", Aliases: []string{"rm"}, Short: "Delete topics and their records", Long: topicDeleteLong,
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: a.CompleteTopics,
		Example: "  holdfast topic delete orders --dry-run     what would be lost\n  holdfast topic delete orders --yes\n" +
			"  holdfast topic delete orders --now         keep nothing",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return o.run(ctx, args) })
		})}
	cmd.Flags().BoolVar(&o.now, "now", false, "keep nothing: the topics cannot be undeleted, and their disk space is freed at once")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be lost, but delete nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o *topicDelete) run(ctx context.Context, names []string) error {
	names = command.Distinct(names)
	d, err := plan.DeleteTopics(ctx, o.Conn, plan.DeletionRequest{Topics: names, Now: o.now})
	if err := cmp.Or(err, o.RetargetFix(d.Refusal)); err != nil {
		return err
	}
	for _, t := range d.Topics {
		if t.LikelyRefusal != nil && len(names) > 1 { // A single topic is left to the brokers, since Kafka allows it.
			return failure.WithFix(t.LikelyRefusal, "Nothing was deleted.")
		}
	}
	if err := o.checkMayDelete(ctx, names); err != nil {
		return err
	}
	o.warner().deletion(d)
	planned, total := wouldDelete(d.Topics), d.Records()
	undoText, note := undoOutcome(d.Undo)
	if o.dryRun {
		o.Talk("%s", cmp.Or(note, "The deletion "+undoText+"."))
		return o.resultsHere(planned, nil)
	}
	for _, r := range planned {
		o.Talk("%s: %s", r.Topic, r.Detail)
	}
	if note != "" {
		o.Talk("%s", note)
	}
	question := fmt.Sprintf("Deleting %s with about %s on %s %s.",
		units.Plural(len(names), "topic"), units.Plural(total, "record"), o.Target, undoText)
	if err := o.Confirm(o.yes, question); err != nil {
		return err
	}
	results, err := d.Apply(ctx)
	if err != nil {
		return err
	}
	return o.printResults(results, d.MayHaveGroups)
}

func (a *App) checkMayDelete(ctx context.Context, topics []string) error {
	warning, err := plan.CheckMayDelete(ctx, a.Conn, topics)
	if warning != "" {
		a.Talk("warning: %s", warning)
	}
	return err
}

// These end the confirmation prompt of a deletion that cannot be undone, or that may not be undoable.
const undoImpossible, undoUncertain = "cannot be undone", "may be final"

// undoOutcome says whether a deletion can be undone. The first result ends the confirmation prompt, and `note` is
// an optional line that gives the reason.
func undoOutcome(u plan.Undo) (undoText, note string) {
	switch {
	case u.IsOff:
		return undoImpossible, "The deletion is final: " + whyNoneKept
	case u.IsFinal():
		return undoImpossible, ""
	case u.Unknown != nil:
		return undoUncertain, "The cluster does not tell whether it keeps deleted topics: " + u.Unknown.Error()
	case len(u.Crowded) > 0:
		return undoUncertain, fmt.Sprintf("The disk of broker %d is fuller than %s: "+
			"a deleted topic with records on it may be purged at once.", u.Crowded[0], config.PurgeFillKey)
	}
	return "can be undone for " + units.Duration(u.For) + ", unless the room is needed sooner", ""
}

const whyNoneKept = config.DeletedKeptForKey + " is 0, or the upgrade of the cluster is not finalised."

// wouldDelete returns a "would-delete" result that describes each topic's contents.
func wouldDelete(deletions []plan.TopicDeletion) (list []topicResult) {
	for _, d := range deletions {
		detail := fmt.Sprintf("%s, %s %s", units.Plural(d.Partitions, "partition"), about(d.AtMost), units.Plural(d.Records, "record"))
		if d.Uncounted > 0 {
			detail += fmt.Sprintf(", and those of %s that no broker serves now", units.Plural(d.Uncounted, "partition"))
		}
		if len(d.Named) > 0 {
			detail += "; also those that wait for " + plan.GroupsText(d.Named)
		}
		if len(d.LettersOf) > 0 {
			detail += "; it is the dead letter topic of " + plan.GroupsText(d.LettersOf) + ", whose failed jobs will stay unfinished"
		}
		list = append(list, topicResult{Topic: d.Topic, Result: "would-delete", Detail: detail})
	}
	return list
}

const groupsAfterPurge = "Once the topic is purged (removed for good), the brokers may forget the offsets of its consumer groups,\n" +
	"even of stopped groups. Such a group begins a new topic of this name where auto.offset.reset says, and\n" +
	"so does every consumer that uses assign(). To make a group read all of the new topic, stop its consumers,\n" +
	"reset its offsets to the start, and start the consumers again. A reset does not affect running consumers."

// printResults prints the result for each topic, and the commands that undelete the topics which the cluster keeps.
func (o *topicDelete) printResults(results []plan.DeletionResult, hadGroups bool) error {
	var list []topicResult
	var back []shell.Command
	var earlier []string
	for _, d := range results {
		r := topicResult{Topic: d.Topic, Result: "deleted"}
		switch {
		case d.Err != nil:
			r = failed(d.Topic, d.Err, "")
		case d.KeptUntil != 0:
			r.ID, r.KeptUntil, r.Detail = d.ID, d.KeptUntil, "kept until "+timeText(d.KeptUntil)
			line := commandHere(o.App, "topic undelete", d.Topic)
			if d.HasNamesakes {
				line = line.With("--id", d.ID)
			}
			back = append(back, line)
		case d.HasNamesakes:
			earlier = append(earlier, d.Topic)
		}
		list = append(list, r)
	}
	err := o.resultsHere(list, plan.FirstError(results, nil))
	if hadGroups && slices.ContainsFunc(list, func(r topicResult) bool { return r.Result == "deleted" }) {
		o.Talk("%s", healthcheck.PositionsAfterDeletion)
	}
	for _, line := range back[:min(len(back), display.SomeShown)] {
		o.Talk("to bring it back: %s", line)
	}
	if len(earlier) > 0 {
		o.Talk("earlier topics of the same name are still kept; to remove them: %s", commandHere(o.App, "topic purge", earlier...))
	}
	return err
}

func timeText(at kafka.Timestamp) string {
	return time.UnixMilli(int64(at)).UTC().Format(time.RFC3339)
}

// commandHere builds a suggested command line that addresses the same cluster.
func commandHere(a *App, words string, names ...string) shell.Command {
	return shell.Program(a.Called(), words, names...).With(a.ClusterFlags()...)
}
