package cluster

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops"
)

const movesLong = `Show each broker's replicas, disk usage and traffic now and after the reassignments, the running
and planned reassignments, the partitions that cannot be reassigned, and the latest decisions of
continuous balancing. -O wide lists up to 1000 of each, and up to 20 decisions.

The cause of a reassignment is drain (a decommission too), balance, continuous (continuous
balancing), replace (a broker is dead), racks (a rack is back), operator ("topic move" or Kafka's
tools) or cancel.`

// electionMax is how long `cluster moves` waits for an active controller.
const electionMax = 15 * time.Second

func movesCommand(a *app) *cobra.Command {
	var watch bool
	show := func(ctx context.Context, _ *kadm.Client) error {
		var s reassignment.Status
		ask := func(ctx context.Context) (err error) {
			s, err = ops.ReassignStatus(ctx, a.Conn, "")
			return err
		}
		limit := electionMax
		if watch {
			limit = 0
		}
		if err := connect.Retry(ctx, a.App.App, limit, ask); err != nil {
			return connect.IfUnfinished(err, "Only the controller knows the reassignments; `holdfast cluster health` says what is wrong.")
		}
		return printMoves(a, s, false)
	}
	cmd := &cobra.Command{Use: "moves", Short: "Show partition reassignments: running, planned and stuck", Long: movesLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster moves --watch\n  holdfast cluster moves -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if watch {
				return a.Watch(cmd, show)
			}
			return a.Ask(cmd, show)
		})}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDenied.For(cmd)
}
