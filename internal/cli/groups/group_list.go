package groups

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/position"
)

// listedGroup is one line of group list.
type listedGroup struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Type        string `json:"type"` // classic, or consumer (KIP-848)
	Protocol    string `json:"protocol_type"`
	Coordinator int32  `json:"coordinator"`
	Lag         int64  `json:"lag"` // records; -1: unknown
}

// groupStates are those of both protocols, of the classic one, and of the consumer protocol.
var groupStates = []string{"Stable", "Empty", "Dead", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}

const groupListLong = `List consumer groups. LAG counts offsets, and so also the marker that ends each transaction:
"holdfast group describe" looks at the records.`

func (a *app) groupListCommand() *cobra.Command {
	var states []string
	var watch bool
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List consumer groups", Args: command.Words(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Long:    groupListLong,
		Example: "  holdfast group list\n  holdfast group list --states Stable,Empty -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			list := func(ctx context.Context, adm *kadm.Client) error { return a.listGroups(ctx, adm, states) }
			if watch {
				return a.Watch(cmd, list)
			}
			return a.Ask(cmd, list)
		})}
	cmd.Flags().StringSliceVarP(&states, "states", "s", nil, "only groups in these states: "+strings.Join(groupStates, ", "))
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	_ = cmd.RegisterFlagCompletionFunc("states", cobra.FixedCompletions(groupStates, cobra.ShellCompDirectiveNoFileComp))
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) listGroups(ctx context.Context, adm *kadm.Client, states []string) error {
	found, err := adm.ListGroups(ctx, states...)
	var some *kadm.ShardErrors
	if err != nil && (!errors.As(err, &some) || some.AllFailed) {
		return err
	}
	if some != nil {
		for _, missing := range some.Errs {
			a.Talk("warning: no answer from broker %d, and the groups that it coordinates are not listed: %v", missing.Broker.NodeID, missing.Err)
		}
	}
	list := []listedGroup{}
	var rows []any
	lags, newer := lagsOf(ctx, adm, found.Groups()), a.consumerGroups(ctx)
	for _, g := range found.Sorted() {
		row := listedGroup{Group: g.Group, State: g.State, Protocol: g.ProtocolType, Coordinator: g.Coordinator, Lag: -1}
		if row.Type = typeClassic; newer[g.Group] {
			row.Type = typeConsumer
		}
		if l, ok := lags[g.Group]; ok && l.Error() == nil {
			row.Lag = describeGroup(l).Lag
		}
		list, rows = append(list, row), append(rows, row)
	}
	if err := a.Print(command.Listing{Value: list, Rows: rows, Text: func(wide bool) error {
		header := []any{"GROUP", "STATE", "LAG"}
		if wide {
			header = append(header, "PROTOCOL-TYPE", "COORDINATOR", "TYPE")
		}
		var grid [][]any
		for _, g := range list {
			row := []any{command.Clean(g.Group), g.State, command.Offset(g.Lag)}
			if wide {
				row = append(row, g.Protocol, g.Coordinator, g.Type)
			}
			grid = append(grid, row)
		}
		return a.Grid(header, grid)
	}}); err != nil || some == nil {
		return err
	}
	return command.Exit(command.ExitUnknown)
}

// lagsOf are the lags of groups, as far as they can be told soon.
func lagsOf(ctx context.Context, adm *kadm.Client, names []string) kadm.DescribedGroupLags {
	if len(names) == 0 {
		return nil // to the client, none are all
	}
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	lags, _ := adm.Lag(ctx, names...) // some may be known
	return lags
}
