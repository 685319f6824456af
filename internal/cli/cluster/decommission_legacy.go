package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

// legacyStepTimeout limits one step of a legacy decommission. A step may wait a minute for new voters.
const legacyStepTimeout = time.Minute + ops.RequestTimeout

// legacyDecommission decommissions brokers in a cluster below feature level meta.LevelMoves. The controller cannot
// plan reassignments there, so the command reassigns the replicas and changes the voters itself.
type legacyDecommission struct {
	*app
	leaving []int32
	remove  bool
}

// plan prints the reassignments and voter changes that are needed, and reports whether there are any. It fails if
// the decommission is impossible.
func (o *legacyDecommission) plan(d removalPlanner) (work bool, err error) {
	moves, err := d.moves()
	if err != nil {
		return false, err
	}
	voters, err := d.nextVoters()
	if err != nil {
		return false, err
	}
	o.Talk("Below feature level %d this command reassigns the replicas itself, all at once and without a throttle: %s.",
		meta.LevelMoves, units.Plural(len(moves), "partition"))
	for _, p := range moves[:min(len(moves), display.SomeShown)] {
		o.Talk("  %s/%d to brokers %s", display.Clean(p.topic), p.index, topics.IDs(p.replicas))
	}
	if len(voters) > 0 {
		o.Talk("The votes go to %s.", topics.IDs(voters))
	}
	return len(moves)+len(voters) > 0, nil
}

// advance fetches the cluster's state and takes the next step. A failed fetch is retried by the caller, but a
// failed step ends the command.
func (o *legacyDecommission) advance(fetchCtx, stepping context.Context, adm *kadm.Client) (connect.Progress, error) {
	d, err := o.fetchState(fetchCtx, adm)
	if err != nil {
		return connect.Progress{}, err
	}
	waits, err := o.step(stepping, adm, d)
	return connect.Progress{Waits: waits}, nonRetriable(err)
}

// step performs the next possible action of the decommission and returns what it is waiting for, or "" when
// everything is done.
func (o *legacyDecommission) step(ctx context.Context, adm *kadm.Client, d removalPlanner) (waits string, err error) {
	moves, err := d.moves()
	if err != nil {
		return "", err
	}
	voters, err := d.nextVoters()
	if err != nil {
		return "", err
	}
	switch {
	case len(d.fencedStaying()) > 0 && (!o.remove || len(moves) > 0 || len(voters) > 0):
		return fmt.Sprintf("broker %s is to stay, but is away: start it", topics.IDs(d.fencedStaying())), nil
	case d.partitionsLeft() > 0:
		return fmt.Sprintf("%s a replica on broker %s",
				units.PluralAs(d.partitionsLeft(), "partition still has", "partitions still have"), topics.IDs(o.leaving)),
			startMoves(ctx, adm, moves)
	case len(voters) > 0:
		return "the votes go to " + topics.IDs(voters), o.changeVoters(ctx, adm, voters, d.named)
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
			return fmt.Errorf("move partition %d of %s: %s", r.Partition, r.Topic, display.Detailed(r.Err, r.ErrMessage))
		}
	}
	return nil
}

// changeVoters makes `voters` the controller quorum. If controller.voters was not set before (`named` is empty), it
// is cleared again afterwards: the cluster returns to choosing voters automatically, and keeps the new ones.
func (o *legacyDecommission) changeVoters(ctx context.Context, adm *kadm.Client, voters, named []int32) error {
	err := o.chooseVoters(ctx, adm, voters, time.Minute)
	if len(named) > 0 {
		return err
	}
	undoing, cancel := context.WithTimeout(context.WithoutCancel(ctx), ops.RequestTimeout)
	defer cancel()
	if failed := o.chooseVoters(undoing, adm, nil, 0); failed != nil {
		return failure.WithFix(errors.Join(err, failed),
			"Let the cluster choose its voters again: `holdfast cluster controllers --set auto`.")
	}
	return err
}

// confirmEmpty checks with DescribeLogDirs that the leaving brokers hold no replicas, and returns what is left to
// wait for. Metadata is not enough, because it omits topics that the user may not describe.
func (o *legacyDecommission) confirmEmpty(ctx context.Context, adm *kadm.Client, d removalPlanner) (waits string) {
	for _, b := range d.brokers {
		if !d.leaves(b.ID) || b.Fenced {
			continue
		}
		dirs, err := adm.DescribeBrokerLogDirs(ctx, b.ID, nil)
		if err = display.CmpOr(err, dirs.Error()); err != nil {
			return fmt.Sprintf("broker %d does not say what it holds: %v", b.ID, err)
		}
		if n := len(dirs.SortedPartitions()); n > 0 {
			return fmt.Sprintf("broker %d still holds %s; if that stays so, log in as a user who may describe every topic",
				b.ID, units.Plural(n, "replica"))
		}
	}
	for _, id := range o.leaving {
		if slices.ContainsFunc(d.brokers, func(b clusterBroker) bool { return b.ID == id }) {
			o.Talk("broker %d: no replicas and no votes are left, safe to stop", id)
		}
	}
	return ""
}

func (o *legacyDecommission) unregisterStopped(ctx context.Context, d removalPlanner) (waits string, err error) {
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

// fetchState fetches the cluster's brokers, voters and replica assignments. It fails rather than return a partial
// view.
func (o *legacyDecommission) fetchState(ctx context.Context, adm *kadm.Client) (d removalPlanner, err error) {
	d.leaving = o.leaving
	for _, b := range o.Registered(ctx) {
		d.brokers = append(d.brokers, clusterBroker{ID: b.NodeID, Rack: display.Deref(b.Rack), Fenced: b.IsFenced})
	}
	at := slices.IndexFunc(d.brokers, func(b clusterBroker) bool { return !b.Fenced })
	if at < 0 {
		return d, errors.New("no broker is known to run")
	}
	if d.voters, d.named, err = o.votes(ctx, adm); err != nil {
		return d, err
	}
	d.partitions, err = placements(ctx, o.Client.Broker(int(d.brokers[at].ID)))
	return d, err
}

// placements returns every partition's replicas and whether it is being reassigned. It asks a single broker, first
// for the reassignments and then for the metadata. Otherwise the combined old and new replicas of a just-completed
// reassignment could be mistaken for a stable assignment.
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
		name := display.Deref(t.Topic)
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, fmt.Errorf("topic %s: %w", name, err)
		}
		for _, p := range t.Partitions {
			list = append(list, placement{topic: name, index: p.Partition, replicas: p.Replicas, moving: moving[key{name, p.Partition}]})
		}
	}
	return list, nil
}
