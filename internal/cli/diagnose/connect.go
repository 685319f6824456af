package diagnose

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

const doctorConnectLong = `The checks run from this machine, first for the given broker and then for every address that the
brokers advertise.

Each fault is printed with the setting that fixes it, and where to change it: at the client,
the broker or the network. Exit status: 0 everything works, 10 a check failed.`

func (a *app) doctorConnectCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "connect [HOST:PORT]", Short: "Check name, port, TLS, login and advertised addresses of brokers",
		Long: doctorConnectLong, Args: command.ArgRange(0, 1),
		ValidArgsFunction: cobra.NoFileCompletions,
		Example:           "  holdfast doctor connect broker-1:9093 -F client.properties\n  holdfast doctor connect --profile prod -O json",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			ctx, cancel := a.Interruptible(cmd.Context())
			defer cancel()
			a.NoFallback = true // Check exactly the given address, and never fall back to another broker.
			if len(args) == 1 {
				a.Brokers = args
			}
			c, err := a.ClientConfig()
			if err != nil {
				return err
			}
			return a.printFindings(checkConnections(ctx, c))
		})}
	a.ClientFlags(cmd)
	a.OutputFlag(cmd)
	return cmd
}

// checkConnections diagnoses the bootstrap addresses, and then every address that the brokers advertise.
func checkConnections(ctx context.Context, c ops.ClientConfig) []connect.Finding {
	var found []connect.Finding
	var told []string
	names := map[string]int32{}
	for _, given := range c.Brokers {
		d := connect.Diagnose(ctx, c, given)
		found = append(found, d.Found...)
		if d.Metadata == nil {
			continue
		}
		for _, b := range d.Metadata.Brokers {
			if at := ops.Address(b.Host, b.Port); !slices.Contains(told, at) {
				told, names[at] = append(told, at), b.NodeID
			}
		}
	}
	for _, at := range told {
		d := connect.Diagnose(ctx, c, at)
		last := d.Found[len(d.Found)-1]
		one := connect.Finding{Address: at, Check: connect.CheckAdvertised, OK: last.OK, Side: last.Side, Fix: last.Fix,
			Detail: fmt.Sprintf("broker %d tells clients to connect to %s, which works", names[at], display.Clean(at))}
		if !last.OK {
			one.Detail = fmt.Sprintf("broker %d tells clients to connect to %s: %s", names[at], display.Clean(at), last.Detail)
		}
		if !last.OK && (last.Check == connect.CheckName || last.Check == connect.CheckPort) {
			one.Side, one.Fix = connect.SideBroker, "If that broker is running, set its advertised.listeners to an address that clients can reach."
		}
		found = append(found, one)
	}
	return found
}

// printFindings prints the results of the connection checks. It returns exit status ExitBad if any check failed.
func (a *app) printFindings(found []connect.Finding) error {
	rows := make([]any, len(found))
	ok := true
	for i, f := range found {
		rows[i], ok = f, ok && f.OK
	}
	err := a.Print(command.Listing{Value: found, Rows: rows, Text: func(bool) error { return a.findingsText(found) }})
	if err == nil && !ok {
		return command.Exit(command.ExitBad)
	}
	return err
}

func (a *app) findingsText(found []connect.Finding) error {
	var text strings.Builder
	at := ""
	for _, f := range found {
		if f.Check != connect.CheckAdvertised && f.Address != at {
			at = f.Address
			fmt.Fprintf(&text, "%s\n", display.Clean(at))
		}
		mark := "ok"
		if !f.OK {
			mark = "FAILED"
		}
		fmt.Fprintf(&text, "  %-10s  %-6s  %s\n", f.Check, mark, f.Detail)
		if f.Fix != "" {
			fmt.Fprintf(&text, "%22s%s: %s\n", "", f.Side, strings.ReplaceAll(f.Fix, "\n", fmt.Sprintf("\n%22s", "")))
		}
	}
	_, err := a.Streams.Out.Write([]byte(text.String()))
	return err
}
