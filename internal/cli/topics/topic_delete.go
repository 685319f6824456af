package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const topicDeleteLong = "A deleted topic's name is free at once. The cluster keeps the topic for topic.delete.retention.ms, a\n" +
	"day by default, and `holdfast topic undelete` brings it back. It is purged sooner if its disk space\n" +
	"is needed. The command says beforehand if the deletion will be final.\n\n" +
	healthcheck.PositionsAfterDeletion + "\n\n" + groupsAfterPurge

// deletionInfoTimeout limits the informational requests of `topic delete`, such as whether the cluster keeps
// deleted topics. The deletion does not depend on their responses.
const deletionInfoTimeout = 3 * time.Second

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
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return o.run(ctx, adm, args) })
		})}
	cmd.Flags().BoolVar(&o.now, "now", false, "keep nothing: the topics cannot be undeleted, and their disk space is freed at once")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be lost, but delete nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o *topicDelete) run(ctx context.Context, adm *kadm.Client, names []string) error {
	deletions, err := plan.DeleteTopics(ctx, adm, names...)
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, deletionInfoTimeout)
	keeping, unknown := ops.DeletionPolicy(limited, o.Conn)
	cancel()
	for i := range deletions {
		deletions[i].FindDeadLetterGroups(ctx, o.Client)
	}
	planned, total := deletionPlan(deletions)
	undoText, note := undoOutcome(keeping, unknown, o.now, deletions)
	if err := o.guardMovedGroups(ctx, names, undoText != undoImpossible && undoText != undoUncertain); err != nil {
		return err
	}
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
	hadGroups := plan.MayHaveGroups(ctx, adm, names)
	question := fmt.Sprintf("Deleting %d topic(s) with about %d record(s) on %s %s.", len(names), total, o.Target, undoText)
	if err := o.Confirm(o.yes, question); err != nil {
		return err
	}
	answers, err := o.send(ctx, names)
	if err != nil {
		return err
	}
	var kept []reassignment.DeletedTopic
	if unknown == nil {
		limited, cancel := context.WithTimeout(ctx, deletionInfoTimeout)
		defer cancel()
		// If this request fails, the output simply does not promise that a topic can be undeleted.
		after, _ := ops.Deletions(limited, o.Conn)
		kept = stillKept(after, deletions)
	}
	return o.printResults(names, answers, kept, hadGroups)
}

// stillKept returns the deleted topics that the cluster keeps, without those of `topics` that have a replica on a
// nearly full disk and so may be purged at once.
func stillKept(after reassignment.Deletions, topics []plan.TopicDeletion) []reassignment.DeletedTopic {
	isCrowded := func(id int32) bool { return slices.Contains(after.Crowded, kafka.BrokerID(id)) }
	return slices.DeleteFunc(slices.Clone(after.Topics), func(d reassignment.DeletedTopic) bool {
		return slices.ContainsFunc(topics, func(t plan.TopicDeletion) bool {
			return t.Topic == d.Topic && slices.ContainsFunc(t.Brokers, isCrowded)
		})
	})
}

// These end the confirmation prompt of a deletion that cannot be undone, or that may not be undoable.
const undoImpossible, undoUncertain = "cannot be undone", "may be final"

// undoOutcome says whether a deletion can be undone. The first result ends the confirmation prompt, and `note` is
// an optional line that gives the reason.
func undoOutcome(keeping reassignment.Deletions, unknown error, now bool, topics []plan.TopicDeletion) (undoText, note string) {
	switch {
	case now, errors.Is(unknown, ops.ErrNoSuchReport):
		return undoImpossible, ""
	case unknown != nil:
		return undoUncertain, "The cluster does not tell whether it keeps deleted topics: " + unknown.Error()
	case keeping.KeptForMs == 0:
		return undoImpossible, "The deletion is final: " + whyNoneKept
	}
	for _, id := range keeping.Crowded {
		if slices.ContainsFunc(topics, func(t plan.TopicDeletion) bool { return slices.Contains(t.Brokers, int32(id)) }) {
			return undoUncertain, fmt.Sprintf("The disk of broker %d is fuller than %s: "+
				"a deleted topic with records on it may be purged at once.",
				id, config.PurgeFillKey)
		}
	}
	return "can be undone for " + units.Millis(keeping.KeptForMs) + ", unless the room is needed sooner", ""
}

const whyNoneKept = config.DeletedKeptForKey + " is 0, or the upgrade of the cluster is not finalised."

// deletionPlan returns a "would-delete" result that describes each topic's contents, and the total number of
// records.
func deletionPlan(deletions []plan.TopicDeletion) (list []topicResult, total int64) {
	for _, d := range deletions {
		total += d.Records
		detail := fmt.Sprintf("%d partitions, %s %d records", d.Partitions, about(d.AtMost), d.Records)
		if d.Uncounted > 0 {
			detail += fmt.Sprintf(", and those of %d partitions that no broker serves now", d.Uncounted)
		}
		if len(d.Named) > 0 {
			detail += "; also those that wait for " + plan.GroupsText(d.Named)
		}
		if len(d.LettersOf) > 0 {
			detail += "; it is the dead letter topic of " + plan.GroupsText(d.LettersOf) + ", whose failed jobs will stay unfinished"
		}
		if d.DeadLetterErr != nil {
			detail += fmt.Sprintf("; not all groups that write dead letters to it are known (%v)", d.DeadLetterErr)
		}
		list = append(list, topicResult{Topic: d.Topic, Result: "would-delete", Detail: detail})
	}
	return list, total
}

// send sends DeleteTopics and returns the responses by topic name.
func (o *topicDelete) send(ctx context.Context, names []string) (map[string]kmsg.DeleteTopicsResponseTopic, error) {
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TopicNames = names
	for _, name := range names {
		q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	if o.now {
		ops.DeletePermanently(q)
	}
	answer, err := q.RequestWith(ctx, o.Client)
	if err != nil {
		return nil, err
	}
	byName := map[string]kmsg.DeleteTopicsResponseTopic{}
	for _, t := range answer.Topics {
		byName[display.Deref(t.Topic)] = t
	}
	return byName, nil
}

const groupsAfterPurge = "Once the topic is purged (removed for good), the brokers may forget the offsets of its consumer groups,\n" +
	"even of stopped groups. Such a group begins a new topic of this name where auto.offset.reset says, and\n" +
	"so does every consumer that uses assign(). To make a group read all of the new topic, stop its consumers,\n" +
	"reset its offsets to the start, and start the consumers again. A reset does not affect running consumers."

var errUnanswered = errors.New("the broker's answer leaves it out")

// printResults prints the result for each topic, and the commands that undelete the topics which the cluster keeps.
func (o *topicDelete) printResults(names []string, answers map[string]kmsg.DeleteTopicsResponseTopic,
	kept []reassignment.DeletedTopic, hadGroups bool) error {
	var list []topicResult
	var firstErr error
	var back []shell.Command
	var earlier []string
	for _, name := range names {
		answer, answered := answers[name]
		err := kerr.ErrorForCode(answer.ErrorCode)
		if !answered {
			err = errUnanswered
		}
		if err != nil {
			list, firstErr = append(list, failed(name, err, display.Deref(answer.ErrorMessage))), display.CmpOr(firstErr, err)
			continue
		}
		r, id := topicResult{Topic: name, Result: "deleted"}, kafka.UUID(answer.TopicID).String()
		if at := slices.IndexFunc(kept, func(d reassignment.DeletedTopic) bool { return d.ID == id }); at >= 0 {
			r.ID, r.KeptUntil, r.Detail = id, kept[at].KeptUntil, "kept until "+timeText(kept[at].KeptUntil)
			line := commandHere(o.App, "topic undelete", name)
			if slices.ContainsFunc(kept, func(d reassignment.DeletedTopic) bool { return d.Topic == name && d.ID != id }) {
				line = line.With("--id", id)
			}
			back = append(back, line)
		} else if slices.ContainsFunc(kept, func(d reassignment.DeletedTopic) bool { return d.Topic == name }) {
			earlier = append(earlier, name)
		}
		list = append(list, r)
	}
	err := o.resultsHere(list, firstErr)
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

// commandHere builds a suggested command line that addresses the same cluster. Authentication flags are left out,
// because they may contain a password.
func commandHere(a *App, words string, names ...string) shell.Command {
	line := shell.Program(a.Called(), words, names...)
	if a.Profile != "" {
		line = line.With("--profile", a.Profile)
	}
	if len(a.Brokers) > 0 {
		line = line.With("-b", strings.Join(a.Brokers, ","))
	}
	return line
}
