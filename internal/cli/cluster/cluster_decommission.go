package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/platform/clock"
)

const decommissionLong = `Prepare brokers to be stopped for good: move their replicas to the other brokers, and hand their
votes over. Writes go on meanwhile. Nothing is changed if a partition would have fewer copies,
or if fewer than three voters would stay.

Exit status 0 means that the brokers may be stopped together. Stop them soon: while they run,
new topics get replicas on them. Then run the command with --unregister, which waits until they
have stopped, and removes them from the cluster.

When the time is up, the moves go on, and the command can be run again.`

// decommissionEvery is the pause between two looks, each of which reads all partitions.
const decommissionEvery = time.Second

// decommission is one run of the command.
type decommission struct {
	*app
	leaving []int32
	wait    time.Duration
	remove  bool
}

func (a *app) clusterDecommissionCommand() *cobra.Command {
	o := decommission{app: a}
	cmd := &cobra.Command{Use: "decommission ID...", Short: "Move the replicas and votes of brokers to the others", Long: decommissionLong,
		Args: command.Words(1, command.NoMost), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster decommission 4 5 --wait 2h\n" +
			"  holdfast cluster decommission 4 5 --unregister     when they have stopped",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			for _, arg := range args {
				id, err := strconv.ParseInt(arg, 10, 32)
				if err != nil || id < 0 {
					return command.Usagef("%q is not a broker id; `holdfast cluster info` lists the brokers", command.Clean(arg))
				}
				o.leaving = append(o.leaving, int32(id))
			}
			if o.wait < 0 {
				return command.Usagef("--wait %s: want a time such as 30s", o.wait)
			}
			return a.AskFor(cmd, o.wait, o.run)
		})}
	cmd.Flags().DurationVar(&o.wait, "wait", 10*time.Minute, "how long to wait for the moves and the new voters")
	cmd.Flags().BoolVar(&o.remove, "unregister", false, "also wait until the brokers have stopped, and remove them from the cluster")
	a.ClientFlags(cmd)
	return cmd
}

func (o *decommission) run(ctx context.Context, adm *kadm.Client) error {
	began, said := o.Streams.Clock.Now(), ""
	for {
		d, err := o.look(ctx, adm)
		var waits string
		switch {
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			return err
		case err != nil: // such as during an election
			waits = "the cluster cannot be described: " + err.Error()
		default:
			if waits, err = o.step(ctx, adm, d); err != nil || waits == "" {
				return err
			}
		}
		if o.Streams.Clock.Since(began) >= o.wait {
			return command.WithFix(fmt.Errorf("not finished after %s: %s", o.wait, waits),
				"Moves, if there are any, go on. Run the command again, or with a longer --wait.")
		}
		if waits != said {
			o.Talk("waiting: %s", command.Clean(waits))
			said = waits
		}
		if !clock.Wait(ctx, o.Streams.Clock, decommissionEvery, nil) {
			return ctx.Err()
		}
	}
}

// step does what can be done now, and says what it waits for; empty: all is done.
func (o *decommission) step(ctx context.Context, adm *kadm.Client, d departure) (waits string, err error) {
	moves, err := d.moves()
	if err != nil {
		return "", err
	}
	voters, err := d.nextVoters()
	if err != nil {
		return "", err
	}
	switch {
	case len(d.away()) > 0 && (!o.remove || len(moves) > 0 || len(voters) > 0):
		return fmt.Sprintf("broker %s is to stay, but is away: start it", topics.IDs(d.away())), nil
	case d.held() > 0:
		return fmt.Sprintf("%d partition(s) still have a replica on broker %s", d.held(), topics.IDs(o.leaving)),
			startMoves(ctx, adm, moves)
	case len(voters) > 0:
		return "the votes go to " + topics.IDs(voters), o.handOver(ctx, adm, voters, d.named)
	case o.remove:
		return o.unregisterStopped(ctx, d)
	}
	return o.confirmEmpty(ctx, adm, d), nil
}

func startMoves(ctx context.Context, adm *kadm.Client, moves []placement) error {
	var q kadm.AlterPartitionAssignmentsReq
	for _, p := range moves {
		q.Assign(p.topic, p.index, p.replicas)
	}
	if len(q) == 0 {
		return nil
	}
	answers, err := adm.AlterPartitionAssignments(ctx, q)
	if err != nil {
		return err
	}
	for _, r := range answers.Sorted() {
		if r.Err != nil {
			return fmt.Errorf("move partition %d of %s: %s", r.Partition, r.Topic, command.Detailed(r.Err, r.ErrMessage))
		}
	}
	return nil
}

// handOver changes the voters. A cluster that chose them itself does so again afterwards, and keeps those that it has.
func (o *decommission) handOver(ctx context.Context, adm *kadm.Client, voters, named []int32) error {
	err := o.chooseVoters(ctx, adm, voters, time.Minute)
	if len(named) > 0 {
		return err
	}
	undoing, cancel := context.WithTimeout(context.WithoutCancel(ctx), connect.AnswerMax)
	defer cancel()
	if failed := o.chooseVoters(undoing, adm, nil, 0); failed != nil {
		return command.WithFix(errors.Join(err, failed),
			"Let the cluster choose its voters again: `holdfast cluster controllers --set auto`.")
	}
	return err
}

// confirmEmpty asks the leaving brokers themselves: the metadata leaves out topics that the user may not describe.
func (o *decommission) confirmEmpty(ctx context.Context, adm *kadm.Client, d departure) (waits string) {
	for _, b := range d.brokers {
		if !d.leaves(b.ID) || b.Fenced {
			continue
		}
		dirs, err := adm.DescribeBrokerLogDirs(ctx, b.ID, nil)
		if err = command.CmpOr(err, dirs.Error()); err != nil {
			return fmt.Sprintf("broker %d does not say what it holds: %v", b.ID, err)
		}
		if n := len(dirs.SortedPartitions()); n > 0 {
			return fmt.Sprintf("broker %d still holds %d replica(s); if that stays so, log in as a user who may describe every topic",
				b.ID, n)
		}
	}
	for _, id := range o.leaving {
		if slices.ContainsFunc(d.brokers, func(b clusterBroker) bool { return b.ID == id }) {
			o.Talk("broker %d: no replicas and no votes are left, safe to stop", id)
		} else { // the chart names pods that have never started, too
			o.Talk("warning: the cluster has no broker %d; `holdfast cluster info` lists its brokers", id)
		}
	}
	return ""
}

func (o *decommission) unregisterStopped(ctx context.Context, d departure) (waits string, err error) {
	for _, b := range d.brokers {
		if d.leaves(b.ID) && !b.Fenced {
			return fmt.Sprintf("broker %d is running: stop it", b.ID), nil
		}
	}
	for _, b := range d.brokers {
		if !d.leaves(b.ID) {
			continue
		}
		if err := o.unregister(ctx, b.ID); err != nil {
			return "", err
		}
	}
	return "", nil
}

// look describes the cluster. Whatever is not known for certain is an error.
func (o *decommission) look(ctx context.Context, adm *kadm.Client) (d departure, err error) {
	ctx, cancel := context.WithTimeout(ctx, connect.AnswerMax)
	defer cancel()
	d.leaving = o.leaving
	for _, b := range o.Registered(ctx) {
		d.brokers = append(d.brokers, clusterBroker{ID: b.NodeID, Rack: command.Deref(b.Rack), Fenced: b.IsFenced})
	}
	at := slices.IndexFunc(d.brokers, func(b clusterBroker) bool { return !b.Fenced })
	if at < 0 {
		return d, errors.New("no broker is known to run")
	}
	controllers, err := o.Controllers(ctx)
	if err != nil {
		return d, err
	}
	for _, c := range controllers {
		if c.Voter {
			d.voters = append(d.voters, c.ID)
		}
	}
	if d.named, err = namedVoters(ctx, adm); err != nil {
		return d, err
	}
	d.partitions, err = placements(ctx, o.Client.Broker(int(d.brokers[at].ID)))
	return d, err
}

func namedVoters(ctx context.Context, adm *kadm.Client) ([]int32, error) {
	all, err := adm.DescribeBrokerConfigs(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		if r.Err != nil {
			return nil, r.Err
		}
		for _, c := range r.Configs {
			if c.Key == votersSetting && c.MaybeValue() != "" {
				return parseVoters(c.MaybeValue())
			}
		}
	}
	return nil, nil
}

// placements asks one broker for the moves, and then for the replicas. Otherwise the old and the new replicas of a move
// that has just ended could be taken for those of a partition at rest.
func placements(ctx context.Context, broker kmsg.Requestor) (list []placement, err error) {
	moves, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(moves.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	type key struct {
		topic string
		index int32
	}
	moving := map[key]bool{}
	for _, t := range moves.Topics {
		for _, p := range t.Partitions {
			moving[key{t.Topic, p.Partition}] = true
		}
	}
	m, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	for _, t := range m.Topics {
		name := command.Deref(t.Topic)
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, fmt.Errorf("topic %s: %w", name, err)
		}
		for _, p := range t.Partitions {
			list = append(list, placement{topic: name, index: p.Partition, replicas: p.Replicas, moving: moving[key{name, p.Partition}]})
		}
	}
	return list, nil
}
