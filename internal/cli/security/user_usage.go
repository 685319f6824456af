package security

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/units"
	"holdfast/internal/serving/userstats"
)

const userUsageLong = `Every user that has connected is listed, however it logs in, and whether or not it has a quota.
Clients without a login are the user ANONYMOUS. Traffic between brokers is not counted.

IN is what the brokers receive, which producer_byte_rate limits, and OUT is what they send, which
consumer_byte_rate limits. Like those quotas, the figures are for the whole cluster. NOW is the
rate over the last 10 seconds. PEAK adds up each broker's busiest 10 seconds, so the cluster's true
peak may be lower. THROTTLED adds up the throttle times of the user's connections.

Each broker counts from its start. -O wide has a row for each user and broker.

The command needs permission to describe the cluster. The exit status is 11 if a broker has not
reported its users.`

func (a *App) userUsageCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "usage [NAME|PATTERN...]", Short: "Show each user's bytes, requests and throttle time",
		Long: userUsageLong, ValidArgsFunction: a.completeUsers,
		Example: "  holdfast user usage\n  holdfast user usage billing -O wide\n  holdfast user usage -O json",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.showUsage(ctx, adm, args) })
		})}
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) showUsage(ctx context.Context, adm *kadm.Client, names []string) error {
	stats, err := ops.ReadUserStats(ctx, a.Conn, adm)
	if err != nil {
		return err
	}
	uncounted, err := keepUsers(&stats, names)
	if err != nil {
		return err
	}
	err = a.Print(command.Listing{Value: stats, Text: func(wide bool) error { return a.Grid(usageGrid(stats, wide)) }})
	for _, name := range uncounted {
		a.Talk("note: nothing was counted for user %s", display.Clean(name))
	}
	a.noteCoverage(&stats.Cluster)
	if err == nil && len(stats.Unknown) > 0 {
		return command.Exit(command.ExitUnknown)
	}
	return err
}

// keepUsers removes the users that match none of the names and patterns, if there are any. It returns the names that
// no broker has reported.
func keepUsers(stats *ops.UserStats, names []string) (uncounted []string, _ error) {
	if len(names) == 0 {
		return nil, nil
	}
	var counted []string
	for _, u := range stats.Users {
		counted = append(counted, u.Name)
	}
	chosen, err := command.Matching(names, counted, "user")
	if err != nil {
		return nil, err
	}
	// The name "(others)" stands for the sum of the rest, and for a user of that name.
	isOther := func(u userstats.User) bool {
		return !slices.Contains(chosen, u.Name) && !slices.Contains(chosen, userstats.UserOf(u.Name))
	}
	stats.Users = slices.DeleteFunc(stats.Users, isOther)
	for i := range stats.Brokers {
		stats.Brokers[i].Users = slices.DeleteFunc(stats.Brokers[i].Users, isOther)
	}
	isCounted := func(name string) bool {
		return slices.Contains(counted, name) || slices.Contains(counted, userstats.NameOf(name))
	}
	return slices.DeleteFunc(chosen, isCounted), nil
}

// usageGrid has a row for each user with a request, or with `byBroker` for each such user and broker.
func usageGrid(stats ops.UserStats, byBroker bool) (header []any, rows [][]any) {
	add := func(u userstats.User, first ...any) {
		if u.Requests == 0 {
			return
		}
		throttled := time.Duration(u.ThrottledSeconds * float64(time.Second))
		rows = append(rows, append(first, units.Rate(u.Rate.In), units.Rate(u.Peak.In), units.Size(u.BytesIn),
			units.Rate(u.Rate.Out), units.Rate(u.Peak.Out), units.Size(u.BytesOut), u.Requests, units.Duration(throttled)))
	}
	figures := []any{"IN NOW", "IN PEAK", "IN TOTAL", "OUT NOW", "OUT PEAK", "OUT TOTAL", "REQUESTS", "THROTTLED"}
	if !byBroker {
		for _, u := range stats.Users {
			add(u, display.Clean(u.Name))
		}
		return append([]any{"USER"}, figures...), rows
	}
	byName := func(u, v userstats.User) int { return cmp.Compare(u.Name, v.Name) }
	for _, u := range stats.Users {
		for _, b := range stats.Brokers {
			at, found := slices.BinarySearchFunc(b.Users, u, byName)
			if !found {
				continue
			}
			part := b.Users[at]
			if part.Name == userstats.Others {
				part.Add(b.Replaced)
			}
			add(part, display.Clean(u.Name), fmt.Sprint(b.Broker))
		}
	}
	return append([]any{"USER", "BROKER"}, figures...), rows
}

// noteCoverage says since when the brokers have counted, and what is missing.
func (a *App) noteCoverage(c *userstats.Cluster) {
	for _, line := range coverage(c) {
		a.Talk("note: %s", line)
	}
}

func coverage(c *userstats.Cluster) (lines []string) {
	if !c.Since.IsZero() {
		lines = append(lines, "each broker counts from its start; all that reported have counted since "+timeText(c.Since))
	}
	for _, why := range c.Gaps() {
		lines = append(lines, "the figures are incomplete: "+why)
	}
	return lines
}

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339) }
