package topics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/units"
)

const topicMoveLong = `The first broker of --to is the preferred leader. On a terminal the command shows the plan and asks
first.

The brokers copy in the background, without the throttle of drains and balances, and writes go on.
An old replica is deleted only when all new ones are in sync. --wait and "cluster moves" show the
progress. "doctor" prints this command where replicas share a host or a rack.

After --cancel, the cluster restarts reassignments that belong to a drain or a balance: cancel these
with "cluster drain --cancel" or "cluster balance --cancel".`

// topicMove holds the flags of `topic move`, which reassigns partitions.
type topicMove struct {
	partitions, to             []int32
	dryRun, yes, cancel, fewer bool
	wait                       time.Duration
}

// topicAssignment holds a topic's replica assignment, its ongoing reassignments and the ids of the live brokers.
type topicAssignment struct {
	kadm.TopicDetail
	running []int32
	moves   map[int32]kadm.ListPartitionReassignmentsResponse
}

func topicMoveCommand(a *App) *cobra.Command {
	var o topicMove
	cmd := &cobra.Command{Use: "move NAME --to BROKERS", Aliases: []string{"reassign"},
		Short: "Reassign the replicas of partitions to other brokers", Long: topicMoveLong,
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteTopics,
		Example: "  holdfast topic move orders -p 0,3 --to 1,2,4 --wait 1h\n" +
			"  holdfast topic move orders --to 1,2,4 --dry-run     all partitions\n  holdfast topic move orders --cancel",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if !o.cancel && (len(o.to) == 0 || len(slices.Compact(slices.Sorted(slices.Values(o.to)))) < len(o.to)) {
				return failure.Usagef("--to: expected the ids of different brokers, such as 1,2,4")
			}
			if o.wait < 0 {
				return failure.Usagef("--wait %s: want a time such as 30s", o.wait)
			}
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return o.run(ctx, a, adm, args[0]) })
		})}
	cmd.Flags().Int32SliceVarP(&o.partitions, "partitions", "p", nil, "only these partitions")
	cmd.Flags().Int32SliceVar(&o.to, "to", nil, "the brokers that are to have the replicas")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the reassignments, but change nothing")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask")
	cmd.Flags().DurationVar(&o.wait, "wait", 0, "show the progress, and fail if it is not done after this time; the reassignments go on")
	cmd.Flags().BoolVar(&o.fewer, "fewer", false, "let --to name fewer brokers than a partition has replicas")
	cmd.Flags().BoolVar(&o.cancel, "cancel", false, "cancel the running reassignments")
	cmd.MarkFlagsMutuallyExclusive("cancel", "to")
	cmd.MarkFlagsMutuallyExclusive("cancel", "wait")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o topicMove) run(ctx context.Context, a *App, adm *kadm.Client, name string) error {
	t, err := fetchAssignment(ctx, adm, name)
	if err != nil {
		return err
	}
	if t.Err != nil {
		return a.resultsHere([]topicResult{failed(name, t.Err, "")}, t.Err)
	}
	if o.partitions, err = t.chosen(o.partitions); err != nil {
		return err
	}
	if o.cancel {
		return o.cancelMoves(ctx, a, adm, t)
	}
	list, q, err := o.plan(t, largestReplicas(ctx, adm, t))
	if err != nil {
		return err
	}
	noteContinuousBalancing(ctx, a, adm, name, list)
	if o.dryRun {
		return a.resultsHere(list, nil)
	}
	if err := confirmOnTerminal(a, o.yes || len(q) == 0, list, "This reassigns", len(q[name])); err != nil {
		return err
	}
	refused, err := sendMoves(ctx, adm, q, list)
	if err != nil {
		return err
	}
	if err := a.resultsHere(list, refused); err != nil || o.wait == 0 {
		return err
	}
	return awaitMoves(ctx, a, adm, t, o)
}

// fetchAssignment fetches a topic's metadata and ongoing reassignments. A topic-level error, such as an unknown
// topic, is returned in the result's Err.
func fetchAssignment(ctx context.Context, adm *kadm.Client, name string) (topicAssignment, error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	m, err := adm.Metadata(ctx, name)
	if err != nil {
		return topicAssignment{}, err
	}
	t, exists := m.Topics[name]
	if !exists || t.Err != nil {
		return topicAssignment{TopicDetail: kadm.TopicDetail{Topic: name, Err: display.CmpOr(t.Err, kerr.UnknownTopicOrPartition)}}, nil
	}
	moves, err := adm.ListPartitionReassignments(ctx, kadm.TopicDetails{name: t}.TopicsSet())
	return topicAssignment{TopicDetail: t, running: m.Brokers.NodeIDs(), moves: moves[name]}, err
}

// chosen validates and sorts the partitions in `named`. If `named` is empty, it returns all partitions.
func (t topicAssignment) chosen(named []int32) ([]int32, error) {
	if len(named) == 0 {
		return slices.Sorted(slices.Values(t.Partitions.Numbers())), nil
	}
	return slices.Compact(slices.Sorted(slices.Values(named))), plan.CheckPartitions(t.Topic, len(t.Partitions), named)
}

func without(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(others, id) })
}

// plan builds the reassignment request and the result for each partition. Without --fewer, it keeps the replication
// factor, because a broker left out of --to by mistake would cost a replica.
func (o topicMove) plan(t topicAssignment, sizes map[int32]int64) (list []topicResult, q kadm.AlterPartitionAssignmentsReq, err error) {
	for _, index := range o.partitions {
		p := t.Partitions[index]
		move, isMoving := t.moves[index]
		away := without(without(o.to, t.running), p.Replicas)
		target := p.Replicas
		if isMoving {
			target = without(move.Replicas, move.RemovingReplicas)
		}
		r := topicResult{Topic: t.Topic, Partition: &index, Result: "moving", Detail: fmt.Sprintf("brokers %v -> %v", target, o.to)}
		if n := sizes[index] * int64(len(without(o.to, p.Replicas))); n > 0 {
			r.Detail += ", " + units.Size(n) + " to copy"
		}
		switch {
		case isMoving && slices.Equal(target, o.to):
			r.Detail = fmt.Sprintf("it is on its way to brokers %v already", o.to)
		case len(away) > 0:
			return nil, nil, failure.Usagef("--to: %d is down, unknown or only a controller; the brokers that can take replicas are %v",
				away[0], t.running)
		case len(o.to) < len(target) && !o.fewer:
			return nil, nil, failure.Usagef("--to names %s, but partition %d has %d replicas; to lower the replication "+
				"factor, use topic alter --replicas", units.Plural(len(o.to), "broker"), index, len(target))
		case slices.Equal(target, o.to):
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

// confirmOnTerminal shows a plan and asks for confirmation, but only on a terminal. Scripts are not asked, because
// the change loses no data.
func confirmOnTerminal(a *App, yes bool, list []topicResult, action string, partitions int) error {
	if yes || !a.Streams.InTTY {
		return nil
	}
	for _, r := range list {
		a.Talk("%s/%d: %s", display.Clean(r.Topic), *r.Partition, r.Detail)
	}
	return a.Confirm(false, fmt.Sprintf("%s %s on %s.", action, units.Plural(partitions, "partition"), a.Target))
}

// sendMoves sends the reassignment request and records per-partition errors in `list`. `refused` is the first such
// error.
func sendMoves(ctx context.Context, adm *kadm.Client, q kadm.AlterPartitionAssignmentsReq, list []topicResult) (refused, err error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	answers, err := adm.AlterPartitionAssignments(ctx, q) // The client sends nothing if q is empty.
	for i, r := range list {
		if answer := answers[r.Topic][*r.Partition]; answer.Err != nil {
			list[i], refused = failed(r.Topic, answer.Err, answer.ErrMessage), display.CmpOr(refused, answer.Err)
			list[i].Partition = r.Partition
		}
	}
	return refused, err
}

func (o topicMove) cancelMoves(ctx context.Context, a *App, adm *kadm.Client, t topicAssignment) error {
	var list []topicResult
	var q kadm.AlterPartitionAssignmentsReq
	for _, index := range o.partitions {
		move, isMoving := t.moves[index]
		if !isMoving {
			continue
		}
		r := topicResult{Topic: t.Topic, Partition: &index, Result: "would-cancel",
			Detail: fmt.Sprintf("it stays on brokers %v", without(move.Replicas, move.AddingReplicas))}
		if !o.dryRun {
			r.Result = "cancelled"
			q.CancelAssign(t.Topic, index)
		}
		list = append(list, r)
	}
	if len(list) == 0 {
		return a.resultsHere([]topicResult{{Topic: t.Topic, Result: "nothing-to-do", Detail: "no reassignment is under way"}}, nil)
	}
	refused, err := sendMoves(ctx, adm, q, list)
	if err != nil {
		return err
	}
	return a.resultsHere(list, refused)
}
