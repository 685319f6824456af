package archives

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/restore"
)

func throttleCommand(a *connect.App) *cobra.Command {
	o := &run{App: a}
	cmd := &cobra.Command{Use: "throttle NUMBER RATE", Short: "Limit the bytes a second that each broker copies for a restore",
		Args: command.ArgRange(2, 2), Example: "  holdfast archive throttle 3 50MiB\n  holdfast archive throttle 3 none"}
	return o.setHandler(cmd, func(cmd *cobra.Command, args []string) error {
		number, err := parseNumber(args[0])
		if err != nil {
			return err
		}
		rate, err := command.ParseRate(args[1])
		if err != nil {
			return err
		}
		to := archivecall.ThrottleChange{Restore: number, Rate: rate}
		return o.withCluster(cmd, func(ctx context.Context, c restore.Cluster) error { return o.throttle(ctx, c, to) })
	})
}

// throttle sets the throttle of a restore. It does not ask for confirmation, because the change is easy to undo.
func (r *run) throttle(ctx context.Context, c restore.Cluster, to archivecall.ThrottleChange) error {
	if _, err := c.Call(ctx, archivecall.Call{Kind: archivecall.Throttle, Throttling: to}); err != nil {
		return err
	}
	return r.Show(to, func(p *page, _ bool) {
		p.Line("The throttle of restore %d is %s.", to.Restore, command.RateText(to.Rate))
	})
}
