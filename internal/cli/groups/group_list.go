package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/position"
	"holdfast/internal/protocol/listing"
)

// listedGroup is one line of group list.
type listedGroup struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Type        string `json:"type"` // classic, consumer (KIP-848), streams or share
	Protocol    string `json:"protocol_type"`
	Coordinator int32  `json:"coordinator"`
	Lag         int64  `json:"lag"` // records; -1: unknown

	// Of a share group.
	Queue    *lag.ShareStats `json:"queue,omitempty"`
	BehindMs *int64          `json:"behind_ms,omitempty"` // age of its oldest unfinished record; -1: unknown
	IsStuck  bool            `json:"stuck,omitempty"`
}

// groupStates are those of all protocols, of the classic one, of the newer ones, and of streams groups.
var groupStates = []string{"Stable", "Empty", "Dead", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady"}

const groupListLong = `LAG counts offsets, and so also the marker that ends each transaction: "holdfast group describe"
looks at the records, and explains the columns of share groups.`

func (a *app) groupListCommand() *cobra.Command {
	var states []string
	var watch bool
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List consumer groups and share groups",
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Long:    groupListLong,
		Example: "  holdfast group list\n  holdfast group list --states Stable,Empty -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			list := func(ctx context.Context, _ *kadm.Client) error { return a.listGroups(ctx, states) }
			if watch {
				return a.Watch(cmd, list)
			}
			return a.Ask(cmd, list)
		})}
	cmd.Flags().StringSliceVarP(&states, "states", "s", nil, "only groups in these states: "+strings.Join(groupStates, ", "))
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	a.CompleteFlag(cmd, "states", cobra.FixedCompletions(groupStates, cobra.ShellCompDirectiveNoFileComp))
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) listGroups(ctx context.Context, states []string) error {
	found, coverage, err := a.source(position.OffsetsMax).List(ctx, describeMax, states...)
	if err != nil {
		return err
	}
	isComplete := a.warnOfCoverage(coverage)
	a.explainUnknownLags(found)
	list := []listedGroup{}
	var rows []any
	for _, g := range found {
		row := listedGroup{Group: g.Group, State: g.State, Type: g.Type, Protocol: g.Protocol, Coordinator: g.Coordinator, Lag: g.Lag}
		if g.IsShare() {
			row.Queue, row.BehindMs, row.IsStuck = g.Queue, &g.BehindMs, len(g.Blockages()) > 0
		}
		list, rows = append(list, row), append(rows, row)
	}
	if err := a.Print(command.Listing{Value: list, Rows: rows, Text: func(wide bool) error {
		header := []any{"GROUP", "STATE", "LAG"}
		if wide {
			header = append(header, "PROTOCOL-TYPE", "COORDINATOR", "TYPE")
		}
		hasQueues := slices.ContainsFunc(found, lag.Group.IsShare)
		if hasQueues {
			header = append(header, shareHeader...)
		}
		var grid [][]any
		for i, g := range list {
			row := []any{display.Clean(g.Group), g.State, lagCell(found[i])}
			if wide {
				row = append(row, g.Protocol, g.Coordinator, g.Type)
			}
			if hasQueues {
				row = append(row, g.queueCells()...)
			}
			grid = append(grid, row)
		}
		return a.Grid(header, grid)
	}}); err != nil || isComplete {
		return err
	}
	return command.Exit(command.ExitUnknown)
}

// warnOfCoverage prints why groups may be missing from a list. It returns false if some are known to be.
func (a *app) warnOfCoverage(c listing.Coverage) (isComplete bool) {
	for _, x := range c.Silent {
		a.Talk("warning: no answer from broker %d, and the groups that it coordinates are not listed: %v", x.Broker, x.Err)
	}
	if c.Missing != nil && len(c.Silent) == 0 {
		a.Talk("warning: some groups may be missing: %v; `holdfast cluster health` says why", c.Missing)
	}
	if c.Unchecked != nil {
		a.Talk("warning: some groups may be missing: %v", c.Unchecked)
	}
	return c.Missing == nil
}

// explainUnknownLags prints one line for each reason why a lag is shown as "?".
func (a *app) explainUnknownLags(list []lag.Group) {
	names := map[string][]string{}
	for _, g := range list {
		if lagCell(g) == command.Offset(lag.Unknown) {
			why := g.WhyLagIsUnknown()
			names[why] = append(names[why], display.Clean(g.Group))
		}
	}
	for _, why := range slices.Sorted(maps.Keys(names)) {
		a.Talk("the lag of %s is unknown: %s", display.SomeNames(names[why]), display.Clean(why))
	}
}

// lagCell formats a group's lag for the table, and marks a lag that is only an upper or a lower bound.
func lagCell(g lag.Group) any {
	switch {
	case g.Lag <= 0, g.IsLagWhole() && !g.IsLagAtMost():
		return command.Offset(g.Lag)
	case g.IsLagWhole():
		return boundCell(g.Lag, true)
	case g.IsLagAtMost():
		return command.Offset(lag.Unknown)
	}
	return fmt.Sprint(">=", g.Lag)
}

func (g listedGroup) queueCells() []any {
	if g.Type != lag.Share {
		return placeholderCells("-")
	}
	cells := shareCells(g.Queue, *g.BehindMs)
	if g.IsStuck {
		cells = append(cells, "stuck")
	}
	return cells
}
