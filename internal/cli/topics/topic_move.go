package topics

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
)

const topicMoveLong = `Put the replicas of partitions on the brokers that you name; the first is the preferred leader.

The brokers copy in the background, and writes go on. An old replica is deleted only when all
new ones are in sync. "topic describe" shows the progress, and "cluster health --wait 10m"
waits for the end. "doctor" prints this command where replicas share a host or a rack.`

// topicMove is what topic move was asked for.
type topicMove struct {
	partitions, to []int32
	dryRun         bool
}

func topicMoveCommand(a *App) *cobra.Command {
	var o topicMove
	cmd := &cobra.Command{Use: "move NAME --to BROKERS", Short: "Move the replicas of partitions to other brokers", Long: topicMoveLong,
		Args: command.Words(1, 1), ValidArgsFunction: a.CompleteTopics,
		Example: "  holdfast topic move orders -p 0,3 --to 1,2,4\n  holdfast topic move orders --to 1,2,4 --dry-run     all partitions",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if len(o.to) == 0 || len(slices.Compact(slices.Sorted(slices.Values(o.to)))) < len(o.to) {
				return command.Usagef("--to: expected the ids of different brokers, such as 1,2,4")
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return o.run(ctx, a, adm, args[0]) })
		})}
	cmd.Flags().Int32SliceVarP(&o.partitions, "partitions", "p", nil, "only these partitions")
	cmd.Flags().Int32SliceVar(&o.to, "to", nil, "the brokers that are to have the replicas")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would move, but change nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o topicMove) run(ctx context.Context, a *App, adm *kadm.Client, name string) error {
	m, err := adm.Metadata(ctx, name)
	if err != nil {
		return err
	}
	t, exists := m.Topics[name]
	if !exists || t.Err != nil {
		err = command.CmpOr(t.Err, kerr.UnknownTopicOrPartition)
		return a.resultsHere([]topicResult{failed(name, err, "")}, err)
	}
	list, q, err := o.plan(t, m.Brokers.NodeIDs())
	if err != nil {
		return err
	}
	if o.dryRun || len(q) == 0 {
		return a.resultsHere(list, nil)
	}
	answers, err := adm.AlterPartitionAssignments(ctx, q)
	if err != nil {
		return err
	}
	for i, r := range list {
		if answer := answers[name][*r.Partition]; answer.Err != nil {
			list[i], err = failed(name, answer.Err, answer.ErrMessage), command.CmpOr(err, answer.Err)
			list[i].Partition = r.Partition
		}
	}
	return a.resultsHere(list, err)
}

// plan never lowers the number of replicas: a broker that was left out by mistake would cost a copy.
func (o topicMove) plan(t kadm.TopicDetail, running []int32) (list []topicResult, q kadm.AlterPartitionAssignmentsReq, err error) {
	chosen := slices.Compact(slices.Sorted(slices.Values(o.partitions)))
	if len(chosen) == 0 {
		chosen = slices.Sorted(slices.Values(t.Partitions.Numbers()))
	}
	for _, index := range chosen {
		p, exists := t.Partitions[index]
		away := slices.IndexFunc(o.to, func(id int32) bool { return !slices.Contains(running, id) && !slices.Contains(p.Replicas, id) })
		r := topicResult{Topic: t.Topic, Partition: &index, Result: "moving", Detail: fmt.Sprintf("brokers %v -> %v", p.Replicas, o.to)}
		switch {
		case !exists:
			return nil, nil, command.Usagef("--partitions %d: the topic has %d partition(s)", index, len(t.Partitions))
		case away >= 0:
			return nil, nil, command.Usagef("--to: broker %d does not run; those that do are %v", o.to[away], running)
		case len(o.to) < len(p.Replicas):
			return nil, nil, command.Usagef("--to names %d broker(s), but partition %d has %d replicas. If it is moving, wait until "+
				"that is done; to keep fewer copies, use topic alter --replicas", len(o.to), index, len(p.Replicas))
		case slices.Equal(p.Replicas, o.to):
			r.Result, r.Detail = "nothing-to-do", fmt.Sprintf("it is on brokers %v", o.to)
		case o.dryRun:
			r.Result = "would-move"
		default:
			q.Assign(t.Topic, index, o.to)
		}
		list = append(list, r)
	}
	return list, q, nil
}
