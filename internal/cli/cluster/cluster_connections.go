package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
	"holdfast/internal/serving/report"
)

const connectionsLong = `IDLE counts the connections without a request in the last minute. RECEIVED and SENT are the bytes
that the broker has received and sent on these connections since they were opened.

A broker that is at max.connections is asked through another broker. If all brokers are at the
limit, run the command on a broker's machine, as somebody who can read the broker's secret.

The command needs permission to describe the cluster. The exit status is 11 if a running broker
has not reported its connections.`

// connectionGroupsShown is the number of rows that `cluster connections` prints without -O wide.
const connectionGroupsShown = 20

func connectionsCommand(a *app) *cobra.Command {
	var by []string
	var user string
	cmd := &cobra.Command{Use: "connections", Short: "List open connections by client, user and address", Long: connectionsLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster connections\n  holdfast cluster connections --by address\n" +
			"  holdfast cluster connections --user billing\n  holdfast cluster connections -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if len(by) == 0 || slices.ContainsFunc(by, func(key string) bool { return !slices.Contains(report.ConnectionKeys(), key) }) {
				return failure.Usagef("--by: expected one or more of %s", strings.Join(report.ConnectionKeys(), ", "))
			}
			if user == "" && cmd.Flags().Changed("user") {
				return failure.Usagef("--user has no name; clients without a login are the user ANONYMOUS")
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return listConnections(ctx, a, adm, by, user) })
		})}
	cmd.Flags().StringSliceVar(&by, "by", report.ConnectionKeys(), "what the connections of one row have in common")
	a.CompleteFlag(cmd, "by", cobra.FixedCompletions(report.ConnectionKeys(), cobra.ShellCompDirectiveNoFileComp))
	cmd.Flags().StringVar(&user, "user", "", "list only the connections of this user; the brokers' totals still count all")
	a.CompleteFlag(cmd, "user", cobra.NoFileCompletions)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDeniedOrClosed.For(cmd)
}

func listConnections(ctx context.Context, a *app, adm *kadm.Client, by []string, user string) error {
	all, err := ops.ListConnections(ctx, a.Conn, adm, by, user)
	if err != nil {
		return err
	}
	err = a.Print(command.Listing{Value: all, Text: func(wide bool) error {
		_, err := io.WriteString(a.Streams.Out, connectionsText(all, by, wide))
		return err
	}})
	if err == nil && len(all.Unknown) > 0 {
		return command.Exit(command.ExitUnknown)
	}
	return err
}

// connectionsText formats a table of the brokers with their limits, and a table of the largest groups of
// connections.
func connectionsText(all ops.Connections, by []string, wide bool) string {
	type row struct {
		broker string
		report.ConnectionGroup
	}
	var totals, grid [][]any
	var rows []row
	omitted, betweenBrokers := 0, 0
	for _, b := range all.Brokers {
		totals = append(totals, []any{fmt.Sprint(b.Broker), b.Open, b.Limit})
		omitted += b.Omitted
		for _, g := range b.Groups {
			if !wide && b.OfUser == "" && g.HasOnlyBrokers() {
				betweenBrokers += g.Connections
				continue
			}
			rows = append(rows, row{fmt.Sprint(b.Broker), g})
		}
	}
	slices.SortStableFunc(rows, func(x, y row) int { return y.Connections - x.Connections })
	if !wide && len(rows) > connectionGroupsShown {
		rows, omitted = rows[:connectionGroupsShown], omitted+len(rows)-connectionGroupsShown
	}
	header := []any{"BROKER"}
	for _, key := range by {
		header = append(header, strings.ToUpper(key))
	}
	for _, r := range rows {
		cells, values := []any{r.broker}, map[string]string{"client": r.ClientID, "user": string(r.User), "address": r.Address}
		for _, key := range by {
			cells = append(cells, display.Dash(display.Clean(values[key])))
		}
		grid = append(grid, append(cells, r.Connections, r.Idle, units.Size(r.BytesIn), units.Size(r.BytesOut)))
	}
	text := command.GridText([]any{"BROKER", "CONNECTIONS", "LIMIT"}, totals) + "\n" +
		command.GridText(append(header, "CONNECTIONS", "IDLE", "RECEIVED", "SENT"), grid)
	if omitted > 0 {
		text += fmt.Sprintf("and %s; --by address sums them up, and -O wide lists up to 1000 for each broker\n",
			units.Plural(omitted, "more row"))
	}
	if betweenBrokers > 0 {
		text += "and " + units.Plural(betweenBrokers, "connection") + " between brokers, which -O wide lists\n"
	}
	for _, why := range slices.Concat(all.Unknown, all.LeftOut) {
		text += "  ! " + why + "\n"
	}
	return text
}
