package security

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const aclReportLong = `The report also says how to let each client in. Each broker watches its own clients while
security.mode is observe, and forgets what it saw when it stops. Once ACLs are enforced, each broker
records refused requests in its audit log.

In both modes, the report lists the permissions that users have used through a group in their token.`

func (a *App) aclReportCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "report", Short: "List who would be refused if ACLs were enforced", Long: aclReportLong,
		Args:              command.ArgRange(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast acl report\n" +
			"  holdfast acl report -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error {
				r, err := a.accessReport(ctx, adm)
				if err == nil && len(r.Open) > 0 && clock.Wait(ctx, a.Streams.Clock, ops.HealthEvery, nil) {
					// Fetch again after a pause, because security.mode may have just changed and not reached every
					// broker.
					r, err = a.accessReport(ctx, adm)
				}
				if err != nil {
					return err
				}
				return cmp.Or(a.printAccessReport(r), r.Failure())
			})
		})}
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) accessReport(ctx context.Context, adm *kadm.Client) (accessadmin.AccessReport, error) {
	m, err := a.Metadata(ctx, adm)
	if err != nil {
		return accessadmin.AccessReport{}, err
	}
	return accessadmin.Report(ctx, m, ops.WithUnlisted(a.Doors(ctx, adm, m.Brokers)))
}

func (a *App) printAccessReport(r accessadmin.AccessReport) error {
	for id, why := range r.Unasked {
		a.Talk("warning: what broker %d has seen is unknown: %s", id, display.Clean(why))
	}
	if r.Lost > 0 {
		a.Talk("warning: %s not listed: let in who is, and look again", units.PluralAs(r.Lost, "refusal is", "refusals are"))
	}
	if r.ThroughGroupsLost > 0 {
		a.Talk("warning: %s not listed, because the brokers had no room for them",
			units.PluralAs(r.ThroughGroupsLost, "access through groups is", "accesses through groups are"))
	}
	return a.Print(command.Listing{Value: r, Text: func(bool) error {
		if err := a.printRefusals(r); err != nil {
			return err
		}
		return a.printGroupAccess(r.ThroughGroups)
	}})
}

func (a *App) printGroupAccess(list []accessadmin.GroupAccess) error {
	if len(list) == 0 {
		return nil
	}
	fmt.Fprint(a.Streams.Out, "\nAccess that groups gave:\n\n")
	var rows [][]any
	for _, x := range list {
		rows = append(rows, []any{display.Clean(accessadmin.ShownName(x.Principal)), display.Clean(string(x.Group)), x.Operation,
			x.Resource, display.Clean(x.Name), display.Clean(strings.Join(x.Hosts, ", "))})
	}
	return a.Grid([]any{"USER", "THROUGH", "USED", "RESOURCE", "NAME", "FROM"}, rows)
}

func (a *App) printRefusals(r accessadmin.AccessReport) error {
	if r.Mode == config.SecurityEnforce && len(r.Unasked) > 0 {
		_, err := fmt.Fprintln(a.Streams.Out, "The brokers that answered enforce ACLs. The others may be open.")
		return err
	}
	if r.Mode == config.SecurityEnforce {
		fmt.Fprintln(a.Streams.Out, "ACLs are enforced. Each broker records refused requests in its audit log: audit.log in its "+
			"data directory, or audit.log.file.")
		return nil
	}
	if r.Mode != config.SecurityObserve {
		fmt.Fprintf(a.Streams.Out, "Nobody watches: security.mode is %s. "+
			"To begin: holdfast cluster config set security.mode=observe\n", r.Mode)
		return nil
	}
	since := r.Since.UTC().Format(time.DateTime) + " UTC"
	if len(r.Refused) == 0 {
		fmt.Fprintf(a.Streams.Out, "Since %s nobody did what the ACLs would refuse.\n", since)
		return nil
	}
	fmt.Fprintf(a.Streams.Out, "What the ACLs would refuse, since %s:\n\n", since)
	var rows [][]any
	for _, u := range r.Refused {
		for _, n := range u.Needs {
			rows = append(rows, []any{display.Clean(accessadmin.ShownName(u.Principal)), n.Operation, n.Resource, display.Clean(n.Name),
				display.Clean(strings.Join(n.Hosts, ", ")), n.Count, display.Clean(strings.Join(n.Software, ", "))})
		}
	}
	if err := a.Grid([]any{"USER", "NEEDS", "RESOURCE", "NAME", "FROM", "TIMES", "SOFTWARE"}, rows); err != nil {
		return err
	}
	for _, u := range r.Refused {
		who := "To let " + display.Clean(accessadmin.ShownName(u.Principal)) + " in:"
		if u.Principal == kafka.Anonymous {
			who = "Clients that do not log in need a login first:"
		}
		fmt.Fprintf(a.Streams.Out, "\n%s\n", who)
		for _, step := range u.Steps {
			fmt.Fprintf(a.Streams.Out, "  %s\n", display.Clean(step))
		}
	}
	return nil
}
