package transactions

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/txns"
)

// app holds the cluster connection and the output streams that the commands of this package use.
type app struct{ *connect.App }

// Commands returns the `holdfast txn` command, which the caller adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	a := &app{App: with}
	return []*cobra.Command{command.Parent("txn", "List, describe and end transactions", []string{"transaction", "transactions"},
		a.listCommand(), a.describeCommand(), a.abortCommand(), a.resolveCommand())}
}

// addSelectorFlags lets a command select a transaction by its transactional id, or by producer id and epoch if no
// broker knows the transactional id any more. The selection is stored in c.
func (a *app) addSelectorFlags(cmd *cobra.Command, c *txns.Selector) {
	cmd.Flags().Int64Var(&c.Producer, "producer-id", -1, "the transaction of this producer, in place of an id or beside it")
	cmd.Flags().Int16Var(&c.Epoch, "producer-epoch", -1, "only that of this producer epoch")
	cmd.ValidArgsFunction = a.completeIDs
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		least := 1
		if c.Producer >= 0 {
			least = 0
		}
		if len(args) > 0 {
			c.ID = args[0]
		}
		if len(args) > 0 && c.ID == "" {
			return fmt.Errorf("the transactional id is empty")
		}
		return command.ArgRange(least, 1)(cmd, args)
	}
}

func (a *app) completeIDs(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	return a.Complete(cmd, toComplete, func(ctx context.Context, adm *kadm.Client) ([]string, error) {
		listed, err := adm.ListTransactions(ctx, nil, txns.Unfinished)
		return listed.TransactionalIDs(), err
	})
}
