package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

const decommissionLong = `The brokers may be running or dead. The command shows the plan, asks, and then shows the progress.
Writes go on meanwhile. Nothing is changed if a partition would have fewer replicas, if there is no
room, or if fewer than three voters would stay.

Exit status 0 without --no-wait, --dry-run and --cancel means that the brokers may be stopped
together. The cluster removes each once it has stopped, and refuses its data directory from then
on, until --cancel. A broker that stops while it keeps the files of removed replicas stays, until
it runs again or "cluster unregister" removes it. The work goes on after Ctrl-C and under another
controller.

Without a terminal the command does not ask; without --yes it then waits for at most 10 minutes.`

// scriptWait is how long a decommission waits when it runs without a terminal and with neither --yes nor --wait.
// Existing scripts rely on this limit.
const scriptWait = 10 * time.Minute

// decommission holds the flags and state of one run of `cluster decommission`.
type decommission struct {
	operation
	remove, ignoreUnknown bool
	marks                 cancelDetector
	alreadyRemoved        []kafka.BrokerID // alreadyRemoved lists the brokers that had been removed before this run.
}

func decommissionCommand(a *app) *cobra.Command {
	o := &decommission{operation: operation{app: a}}
	cmd := &cobra.Command{Use: "decommission ID...", Short: "Retire brokers: reassign their replicas and votes, and remove them",
		Long: decommissionLong, Args: command.ArgRange(1, command.Unlimited),
		Example: "  holdfast cluster decommission 4 --dry-run\n  holdfast cluster decommission 4 5 --yes --wait 2h\n" +
			"  holdfast cluster decommission 4 --cancel"}
	cmd.Flags().BoolVar(&o.remove, "unregister", false, "also wait until the brokers have stopped, and are removed from the cluster")
	cmd.Flags().BoolVar(&o.ignoreUnknown, "ignore-unknown", false, "only warn of an id that the cluster does not know")
	o.bind(cmd, o.run)
	cmd.MarkFlagsMutuallyExclusive("unregister", "cancel")
	cmd.MarkFlagsMutuallyExclusive("unregister", "no-wait")
	return cmd
}

func (o *decommission) run(ctx context.Context, adm *kadm.Client) error {
	if !o.yes && !o.Streams.InTTY {
		o.yes = true
		if o.wait == connect.NoTimeout {
			o.wait = scriptWait
		}
	}
	if err := o.requireHoldfast(ctx); err != nil {
		return err
	}
	var now decommissionView
	if err := o.retry(ctx, func(ctx context.Context) (err error) {
		now, err = o.fetchView(ctx, adm)
		return err
	}); err != nil {
		return err
	}
	if err := o.keepKnown(func(id int32) bool { return now.member(id) != nil || isRetired(now.status, id) }); err != nil ||
		len(o.ids) == 0 {
		return err
	}
	if o.cancel {
		return o.cancelLeave(ctx, now.stays)
	}
	o.alreadyRemoved = now.status.Retired
	if begun, err := o.begin(ctx, adm, now); !begun || err != nil {
		return err
	}
	return o.follow(ctx, func(ctx context.Context) (connect.Progress, error) { return o.poll(ctx, adm) })
}

// keepKnown fails if the cluster does not know one of the broker ids. With --ignore-unknown it warns and drops
// those ids instead, because the Helm chart also names pods that have never started.
func (o *decommission) keepKnown(isKnown func(int32) bool) error {
	unknown := slices.DeleteFunc(slices.Clone(o.ids), isKnown)
	switch {
	case len(unknown) == 0:
		return nil
	case !o.ignoreUnknown:
		return o.refused(noSuchBroker(unknown))
	}
	o.Talk("warning: %s", noSuchBroker(unknown))
	o.ids = slices.DeleteFunc(o.ids, func(id int32) bool { return !isKnown(id) })
	return nil
}

// begin shows the plan, asks for confirmation and tells the controller to decommission the brokers. If err is nil,
// `begun` is false only after a dry run.
func (o *decommission) begin(ctx context.Context, adm *kadm.Client, now decommissionView) (begun bool, err error) {
	if _, err := o.preview(ctx, "?decommission="+topics.IDs(o.ids)); err != nil {
		return false, err
	}
	voters, err := now.nextVoters(o.ids)
	switch {
	case err != nil:
		return false, o.refused(err.Error())
	case len(voters) > 0 && len(now.named) > 0:
		o.Talk("%s changes from %s to %s.", votersSetting, topics.IDs(now.named), topics.IDs(voters))
	case len(voters) > 0:
		o.Talk("The voters are %s now. Members that stay take the votes over.", topics.IDs(now.voters))
	}
	if o.dryRun {
		o.Talk(nothingChanged)
		return false, nil
	}
	isNew := slices.ContainsFunc(o.ids, func(id int32) bool { return !now.isLeaving(id) })
	if err := o.Confirm(o.yes || !isNew, o.question()); err != nil {
		return false, err
	}
	if err := o.send(ctx, wire.IntentDecommission); err != nil || len(voters) == 0 || len(now.named) == 0 {
		return true, err
	}
	err = o.retry(ctx, func(ctx context.Context) error {
		err := nameVoters(ctx, adm, voters)
		if _, answered := errors.AsType[*ops.BrokerError](err); answered && !kerr.IsRetriable(err) {
			return nonRetriable(err)
		}
		return err
	})
	return true, failure.WithFix(err, "The replicas move, but the votes stay. Run the command again.")
}

func (o *decommission) question() string {
	return fmt.Sprintf("This retires broker %s of %s.", topics.IDs(o.ids), o.Target)
}

// fetchView fetches the cluster's members, voters and reassignment status. It fails rather than return a partial
// view.
func (o *decommission) fetchView(ctx context.Context, adm *kadm.Client) (l decommissionView, err error) {
	if l.members, err = ops.Members(ctx, o.Conn); err != nil {
		return l, err
	}
	if l.voters, l.named, err = o.votes(ctx, adm); err != nil {
		return l, err
	}
	l.status, err = ops.ReassignStatus(ctx, o.Conn, "")
	return l, err
}

func (o *decommission) poll(ctx context.Context, adm *kadm.Client) (connect.Progress, error) {
	l, err := o.fetchView(ctx, adm)
	if err != nil {
		return connect.Progress{}, err
	}
	for _, id := range o.ids {
		if waits, err := o.marks.check(id, l.isLeaving(id)); waits != "" || err != nil {
			return connect.Progress{Waits: waits}, err
		}
	}
	if p := l.progress(o.ids, o.remove); p.Waits != "" {
		return p, nil
	}
	for _, id := range o.ids {
		switch {
		case slices.Contains(o.alreadyRemoved, kafka.BrokerID(id)):
			o.Talk("the cluster at %s has already removed broker %d", o.Target, id)
		case l.isRemoved(id):
			o.Talk("removed broker %d from the cluster at %s", id, o.Target)
		default:
			o.Talk("broker %d: no replicas and no votes are left, safe to stop. The cluster removes it then", id)
		}
		if b := brokerIn(l.status, id); b != nil && b.Strays > 0 {
			o.Talk("warning: keep the disk of broker %d for now: %s that its log names may have the only copy of lost records",
				id, units.Plural(b.Strays, "directory"))
		}
	}
	return connect.Progress{}, nil
}
