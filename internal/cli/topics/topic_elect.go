package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

const topicElectLong = `Elect the preferred leader of each partition, which is the first of its replicas. With --leader,
that broker becomes the preferred leader first, so that it also leads again after a restart. No
records are copied. On a terminal the command shows the plan and asks first.

Only a replica that is in sync is elected. If one of the partitions has no such replica, nothing is
changed. For a partition without a leader, see "topic recover".`

// topicElect holds the flags of `topic elect`.
type topicElect struct {
	partitions  []int32
	leader      int32 // leader is the broker to elect. A negative value means the preferred leader.
	dryRun, yes bool
}

// election holds the requests that `topic elect` has to send, and the result for each partition.
type election struct {
	list    []topicResult
	reorder kadm.AlterPartitionAssignmentsReq
	elect   kadm.TopicsSet
}

func topicElectCommand(a *App) *cobra.Command {
	var o topicElect
	cmd := &cobra.Command{Use: "elect NAME", Short: "Choose the leaders of partitions among their in-sync replicas", Long: topicElectLong,
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteTopics,
		Example: "  holdfast topic elect orders\n  holdfast topic elect orders -p 0,3 --leader 2",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("leader") {
				o.leader = -1
			} else if o.leader < 0 {
				return failure.Usagef("--leader %d: expected the id of a broker", o.leader)
			}
			return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return o.run(ctx, a, adm, args[0]) })
		})}
	cmd.Flags().Int32SliceVarP(&o.partitions, "partitions", "p", nil, "only these partitions")
	cmd.Flags().Int32Var(&o.leader, "leader", 0, "the broker that is to be the preferred leader, and to lead")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show who would lead, but change nothing")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	command.AddFlagAlias(cmd, "partitions", "partition")
	return cmd
}

func (o topicElect) run(ctx context.Context, a *App, adm *kadm.Client, name string) error {
	t, err := fetchAssignment(ctx, adm, name)
	if err != nil {
		return err
	}
	if t.Err != nil {
		return a.resultsHere([]topicResult{failed(name, t.Err, "")}, t.Err)
	}
	e, err := o.plan(t)
	if err != nil {
		return err
	}
	if o.dryRun || o.yes || !a.Streams.InTTY { // With a prompt, the second run prints the note.
		noteContinuousBalancing(ctx, a, adm, name, e.list)
	}
	if o.dryRun || len(e.elect) == 0 {
		return a.resultsHere(e.list, nil)
	}
	if !o.yes && a.Streams.InTTY {
		if err := confirmOnTerminal(a, false, e.list, "This elects a leader for", len(e.elect[name])); err != nil {
			return err
		}
		o.yes = true
		// Plan again after the prompt: sending replica lists that are minutes old could start a reassignment.
		return o.run(ctx, a, adm, name)
	}
	refused, err := sendMoves(ctx, adm, e.reorder, e.list)
	if err != nil {
		return err
	}
	notElected, err := e.send(ctx, adm)
	if err != nil {
		return err
	}
	return a.resultsHere(e.list, display.CmpOr(refused, notElected))
}

// plan works out the replica reordering and the elections that are needed. It fails as a whole if any partition
// cannot get the requested leader.
func (o topicElect) plan(t topicAssignment) (e election, err error) {
	chosen, err := t.chosen(o.partitions)
	if err != nil {
		return e, err
	}
	for _, index := range chosen {
		p, leader := t.Partitions[index], o.leader
		if leader < 0 && len(p.Replicas) > 0 {
			leader = p.Replicas[0]
		}
		if err := mayLead(t, p, leader); err != nil {
			return e, err
		}
		r := topicResult{Topic: t.Topic, Partition: &index, Result: "elected", Detail: fmt.Sprintf("leader %d -> %d", p.Leader, leader)}
		if p.Replicas[0] != leader {
			order := append([]int32{leader}, without(p.Replicas, []int32{leader})...)
			r.Detail += fmt.Sprintf(", replicas %v -> %v", p.Replicas, order)
			e.reorder.Assign(t.Topic, index, order)
		}
		switch {
		case p.Replicas[0] == leader && p.Leader == leader:
			r.Result, r.Detail = "nothing-to-do", fmt.Sprintf("broker %d leads", leader)
		case o.dryRun:
			r.Result = "would-elect"
		default:
			e.elect.Add(t.Topic, index)
		}
		e.list = append(e.list, r)
	}
	return e, nil
}

func mayLead(t topicAssignment, p kadm.PartitionDetail, id int32) error {
	refuse := func(why string, fix string, args ...any) error {
		return failure.WithFix(fmt.Errorf("broker %d cannot lead %s/%d: %s", id, display.Clean(t.Topic), p.Partition, why),
			"Nothing was changed. "+fix+" -p chooses other partitions.", args...)
	}
	_, isMoving := t.moves[p.Partition]
	switch {
	case !slices.Contains(p.Replicas, id):
		return refuse(fmt.Sprintf("the replicas are on brokers %v", p.Replicas), "`holdfast topic move` gives it one;")
	case p.Leader < 0:
		return refuse("the partition has no leader", "See `%s`;", shell.Holdfast("topic recover", t.Topic))
	case !slices.Contains(p.ISR, id):
		return refuse("its replica is not in sync",
			"Start the broker, or wait until it has caught up; promote it if it is demoted;")
	case isMoving && p.Replicas[0] != id: // Reordering the replicas would replace the reassignment in progress.
		return refuse("the partition is being reassigned", "Wait until `holdfast cluster moves` no longer shows it;")
	}
	return nil
}

// send requests the preferred leader elections and records per-partition errors in e.list. `refused` is the first
// such error.
func (e election) send(ctx context.Context, adm *kadm.Client) (refused, err error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	answers, err := adm.ElectLeaders(ctx, kadm.ElectPreferredReplica, e.elect)
	for i, r := range e.list {
		answer := answers[r.Topic][*r.Partition]
		if r.Error == "" && answer.Err != nil && !errors.Is(answer.Err, kerr.ElectionNotNeeded) {
			e.list[i], refused = failed(r.Topic, answer.Err, answer.ErrMessage), display.CmpOr(refused, answer.Err)
			e.list[i].Partition = r.Partition
		}
	}
	return refused, err
}
