package topics

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/protocol/wire"
)

const topicPurgeLong = `Committed offsets are removed with the topics. A name stands for every deleted topic that had it,
unless --id names one. A topic that has the name now is not touched.`

type topicPurge struct {
	*App
	id          string
	yes, dryRun bool
}

func topicPurgeCommand(a *App) *cobra.Command {
	o := &topicPurge{App: a}
	cmd := &cobra.Command{Use: "purge NAME|PATTERN...", Short: "Remove deleted topics permanently", Long: topicPurgeLong,
		Args: command.ArgRange(1, command.Unlimited), ValidArgsFunction: completeDeletedNames(a),
		Example: "  holdfast topic purge orders --dry-run\n  holdfast topic purge 'test-*' --yes",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if err := checkID(cmd, o.id); err != nil {
				return err
			}
			return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error { return o.run(ctx, args) })
		})}
	idFlag(a, cmd, &o.id, "only the deleted topic with this id")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be lost, but purge nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o *topicPurge) run(ctx context.Context, names []string) error {
	deleted, err := fetchDeleted(ctx, o.App)
	if err != nil {
		return err
	}
	chosen, err := deleted.chosen(names, o.id)
	if err != nil {
		return err
	}
	var topics []string
	for _, t := range chosen {
		topics = append(topics, t.Topic)
	}
	if err := o.checkMayDelete(ctx, command.Distinct(topics)); err != nil {
		return err
	}
	list, bytes := make([]topicResult, len(chosen)), int64(0)
	tiered, inStore := ops.TieredTopics(ctx, o.Conn), ""
	for i, t := range chosen {
		bytes += t.Bytes
		if _, isTiered := tiered[t.ID]; isTiered {
			inStore = ", and with evicted records in the store,"
		}
		list[i] = topicResult{Topic: t.Topic, ID: t.ID, Result: "would-purge",
			Detail: fmt.Sprintf("%s, %s, deleted at %s", units.Plural(t.Partitions, "partition"), keptSizeText(t.Bytes, t.ID, tiered),
				timeText(t.DeletedAt))}
	}
	if o.dryRun {
		o.noteRemains(ctx)
		return o.resultsHere(list, nil)
	}
	for _, r := range list {
		o.Talk("%s: %s", display.Clean(r.Topic), r.Detail)
	}
	o.noteRemains(ctx)
	question := fmt.Sprintf("Purging %s with %s on %s%s cannot be undone.",
		units.Plural(len(list), "deleted topic"), units.Size(bytes), o.Target, inStore)
	if err := o.Confirm(o.yes, question); err != nil {
		return err
	}
	answers, err := o.send(ctx, chosen)
	if err != nil {
		return err
	}
	var firstErr error
	for i, t := range chosen {
		answer, answered := answers[t.ID]
		err := kerr.ErrorForCode(answer.ErrorCode)
		if !answered {
			err = plan.ErrUnanswered
		}
		list[i] = topicResult{Topic: t.Topic, Result: "purged"}
		if err != nil {
			list[i], firstErr = failed(t.Topic, err, display.Deref(answer.ErrorMessage)), display.CmpOr(firstErr, err)
		}
		list[i].ID = t.ID
	}
	return o.resultsHere(list, firstErr)
}

// noteRemains names the copies of a topic's records that a purge does not delete.
func (o *topicPurge) noteRemains(ctx context.Context) {
	o.Talk("A purge leaves set-aside records in holdfast.kept, and in stray and damaged directories; " +
		"`holdfast topic erase --check` lists them.")
	o.noteArchivedCopy(ctx)
}

// send purges the topics and returns the responses by topic id. The broker refuses to purge a topic that has been
// undeleted in the meantime.
func (o *topicPurge) send(ctx context.Context, topics []reassignment.DeletedTopic) (map[string]wire.DeleteTopicsResponseTopic, error) {
	var ids []kafka.TopicID
	for _, t := range topics {
		id, err := kafka.ParseUUID(t.ID)
		if err != nil {
			return nil, fmt.Errorf("read the id that the broker gives: %w", err)
		}
		ids = append(ids, kafka.TopicID(id))
	}
	answers, err := ops.Do(ctx, o.Client, ops.RequestTimeout, operation.Purge, ids)
	if err != nil {
		return nil, err
	}
	byID := map[string]wire.DeleteTopicsResponseTopic{}
	for _, t := range answers {
		byID[kafka.UUID(t.TopicID).String()] = t
	}
	return byID, nil
}
