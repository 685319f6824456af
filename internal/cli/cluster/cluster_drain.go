package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/ops"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/wire"
)

const drainLong = `Internal topics are included, and the brokers get no new replicas. The command shows the plan, asks,
and then shows the progress. Writes go on meanwhile. Nothing is reassigned if a partition would have
fewer replicas or racks, or if there is no room.

The brokers stay members and keep their votes: "cluster decommission" retires one for good. A drain
lasts through restarts until --cancel; then "cluster balance" fills the brokers again.

The cluster does the work: it goes on after Ctrl-C and under another controller.`

// drain holds the flags and state of one run of `cluster drain`.
type drain struct {
	operation
	marks cancelDetector
}

func drainCommand(a *app) *cobra.Command {
	o := &drain{operation: operation{app: a}}
	cmd := &cobra.Command{Use: "drain ID...", Short: "Reassign all replicas of brokers, which stay in the cluster", Long: drainLong,
		Args:    command.ArgRange(1, command.Unlimited),
		Example: "  holdfast cluster drain 4 --dry-run\n  holdfast cluster drain 4 5 --yes --wait 2h\n  holdfast cluster drain 4 --cancel"}
	o.bind(cmd, o.run)
	return cmd
}

func (o *drain) run(ctx context.Context, _ *kadm.Client) error {
	if err := o.requireHoldfast(ctx); err != nil {
		return err
	}
	now, err := o.status(ctx, "")
	if err != nil {
		return err
	}
	for _, id := range o.ids {
		switch b := brokerIn(now, id); {
		case b == nil && isRetired(now, id), b != nil && o.cancel && b.Stage == meta.Leaving.String():
			return o.refused(fmt.Sprintf("broker %d is decommissioned; `%s --cancel` takes that back", id,
				shell.Holdfast("cluster decommission", fmt.Sprint(id))))
		case b == nil:
			return o.refused(noSuchBroker([]int32{id}))
		}
	}
	if o.cancel {
		return o.cancelLeave(ctx, func(id int32) bool { return isStaying(*brokerIn(now, id)) })
	}
	if _, err := o.preview(ctx, "?drain="+topics.IDs(o.ids)); err != nil {
		return err
	}
	if o.dryRun {
		o.Talk(nothingChanged)
		return nil
	}
	isNew := slices.ContainsFunc(o.ids, func(id int32) bool { return isStaying(*brokerIn(now, id)) })
	if err := o.Confirm(o.yes || !isNew, fmt.Sprintf("This empties broker %s of %s.", topics.IDs(o.ids), o.Target)); err != nil {
		return err
	}
	if err := o.send(ctx, wire.IntentDrain); err != nil {
		return err
	}
	return o.follow(ctx, o.poll)
}

func (o *drain) poll(ctx context.Context) (connect.Progress, error) {
	s, err := ops.ReassignStatus(ctx, o.Conn, "")
	if err != nil {
		return connect.Progress{}, err
	}
	for _, id := range o.ids {
		b := brokerIn(s, id)
		if waits, err := o.marks.check(id, b == nil || !isStaying(*b)); waits != "" || err != nil {
			return connect.Progress{Waits: waits}, err
		}
	}
	if p := drainProgress(s, o.ids); p.Waits != "" {
		return p, nil
	}
	for _, id := range o.ids {
		o.Talk("broker %d: drained, no replicas are left", id)
	}
	return connect.Progress{}, nil
}
