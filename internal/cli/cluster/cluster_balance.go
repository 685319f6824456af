package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/wire"
)

const balanceLong = `Use it after adding a broker, for example. The command shows its plan for replicas and leaders, with
each broker's load before and after, asks, and then shows the progress. Writes go on meanwhile. To
let the cluster balance itself, set balance.continuous.enable=true.

The cluster does the work: it goes on after Ctrl-C and under another controller, and waits while
a broker is down. Each broker copies at most move.bytes.per.second, on top of new writes.`

// balance holds the flags of one run of `cluster balance`.
type balance struct {
	operation
	expect     int
	ifPossible bool
}

func balanceCommand(a *app) *cobra.Command {
	o := &balance{operation: operation{app: a}}
	cmd := &cobra.Command{Use: "balance", Short: "Even out the disk usage and traffic of the brokers", Long: balanceLong,
		Args: command.ArgRange(0, 0),
		Example: "  holdfast cluster balance --dry-run\n  holdfast cluster balance\n  holdfast cluster balance --yes --wait 2h\n" +
			"  holdfast cluster balance --cancel"}
	cmd.Flags().IntVar(&o.expect, "expect", 0, "first wait until so many brokers are up")
	cmd.Flags().BoolVar(&o.ifPossible, "if-possible", false, "only warn if the balance cannot begin")
	o.bind(cmd, o.run)
	return cmd
}

func (o *balance) run(ctx context.Context, _ *kadm.Client) error {
	if o.cancel {
		return o.stop(ctx)
	}
	begun, err := o.begin(ctx)
	f, isFailure := errors.AsType[*failure.Failure](err)
	isMistyped := isFailure && f.Code == command.ExitUsage
	if err != nil && o.ifPossible && ctx.Err() == nil && !isMistyped {
		o.Talk("warning: no balance has begun: %v. Run `holdfast cluster balance` later", err)
		return nil
	}
	if !begun || err != nil {
		return err
	}
	return o.follow(ctx, o.poll)
}

// begin shows the plan, asks for confirmation and tells the controller to start balancing. If err is nil and
// `begun` is false, there is nothing to wait for.
func (o *balance) begin(ctx context.Context) (begun bool, err error) {
	if err := o.requireHoldfast(ctx); err != nil {
		return false, err
	}
	if o.expect > 0 {
		if err := connect.Follow(ctx, o.App.App, o.wait, o.pollLiveBrokers); err != nil {
			return false, connect.IfUnfinished(err, "Nothing has moved.")
		}
	}
	now, err := o.status(ctx, "")
	if err != nil {
		return false, err
	}
	plan, err := o.preview(ctx, "?balance=1")
	switch {
	case err != nil:
		return false, err
	case o.dryRun:
		o.Talk(nothingChanged)
		return false, nil
	case now.Balancing:
		return true, nil
	case plan.PlannedCount == 0 && plan.Waits == "":
		o.Talk("nothing to do: no reassignment would make the brokers more even")
		o.warnOfFullDisks(plan)
		return false, nil
	}
	if err := o.Confirm(o.yes, fmt.Sprintf("This balances the brokers of %s.", o.Target)); err != nil {
		return false, err
	}
	return true, o.send(ctx, wire.IntentBalance)
}

// pollLiveBrokers reports progress towards --expect, the number of brokers that must be up before balancing starts.
func (o *balance) pollLiveBrokers(ctx context.Context) (connect.Progress, error) {
	s, err := ops.ReassignStatus(ctx, o.Conn, "")
	up := 0
	for _, b := range s.Brokers {
		if b.State == stateUp {
			up++
		}
	}
	if err != nil || up >= o.expect {
		return connect.Progress{}, err
	}
	return connect.Progress{Waits: fmt.Sprintf("%d of %s up", up, units.PluralAs(o.expect, "broker is", "brokers are"))}, nil
}

func (o *balance) poll(ctx context.Context) (connect.Progress, error) {
	s, err := ops.ReassignStatus(ctx, o.Conn, "")
	switch {
	case err != nil:
		return connect.Progress{}, err
	case s.Balancing:
		return progressOf(s, "the brokers are being balanced"), nil
	}
	o.Talk("the balance has ended on %s:\n%s", o.Target, brokerTableText(reassignment.Status{Brokers: s.Brokers}))
	o.warnOfFullDisks(s)
	return connect.Progress{}, nil
}

// warnOfFullDisks warns about each broker whose disk is still too full and that no reassignment can relieve.
func (o *balance) warnOfFullDisks(s reassignment.Status) {
	for _, b := range s.Brokers {
		if !b.Crowded {
			continue
		}
		where := ""
		if b.Rack != "" {
			where = " in rack " + display.Clean(b.Rack) + ", because partitions keep their racks"
		}
		o.Talk("warning: the disk of broker %d is still %d%% full. Enlarge it, or add a broker%s", b.ID, b.DiskPercent, where)
	}
}

func (o *balance) stop(ctx context.Context) error {
	if err := o.requireHoldfast(ctx); err != nil {
		return err
	}
	s, err := o.status(ctx, "")
	switch {
	case err != nil:
		return err
	case !s.Balancing:
		o.Talk("nothing to do: no balance is under way")
		return nil
	case o.dryRun:
		o.Talk("the balance would end; %s", nothingChanged)
		return nil
	}
	if err := o.send(ctx, wire.IntentStopBalance); err != nil {
		return err
	}
	o.Talk("the balance is cancelled on %s. Replicas that have moved stay where they are", o.Target)
	return nil
}
