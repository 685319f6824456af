package topics

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/account"
)

const topicAccountLong = `Count a topic's records at each stage: failed in producers, acknowledged, backed up, copied to the
standby, and read, missed or waiting for each group. Each figure says how it was determined.

A cluster does not know its standbys. Name one with --standby-profile or --standby-brokers, or run
the command against the standby to see its side.

A figure that could not be fetched is shown as unknown, and the exit status is then 11. Otherwise it
is 0, whatever the figures say. Most figures need DESCRIBE on the cluster, and the backup's figures
need an administrator.`

func (a *App) topicAccountCommand() *cobra.Command {
	var standby connect.SecondCluster
	cmd := &cobra.Command{Use: "account NAME", Short: "Follow a topic's records from its producers to its groups",
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteTopics, Long: topicAccountLong,
		Example: "  holdfast topic account orders\n  holdfast topic account orders --standby-profile standby -O json"}
	cmd.RunE = command.Run(func(cmd *cobra.Command, args []string) error {
		own, err := a.ClientConfig()
		if err != nil {
			return err
		}
		source := account.Source{Timeout: ops.RequestTimeout}
		// Use the broker secret for the backup figures, as the archive commands do. That needs a second connection,
		// because the secret does not permit describing groups.
		if !own.Security.UsesSASL() {
			source.Operator = func(ctx context.Context) (*ops.Conn, error) {
				second := connect.New(a.Program)
				_, err := second.ConnectAsOperator(ctx, own)
				return second.Conn, err
			}
		}
		if standby.IsGiven() {
			c, err := standby.Config(a.App)
			if err != nil {
				return err
			}
			source.Standby = func(ctx context.Context) (mirrorcall.Links, error) { return a.linksAt(ctx, &standby, c) }
		}
		return a.AskAfter(cmd, func(ctx context.Context, _ *kadm.Client) error {
			source.Conn, source.Broker = a.Conn, a.Client
			found, err := source.Of(ctx, args[0])
			if err != nil {
				return err
			}
			a.NoAnswerTimer.Stop()
			return a.printAccount(found)
		})
	})
	standby.Flags(a.App, cmd, "standby")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *App) linksAt(ctx context.Context, other *connect.SecondCluster, c ops.ClientConfig) (mirrorcall.Links, error) {
	client, err := other.Connect(ctx, a.App, c)
	if err != nil {
		return mirrorcall.Links{}, err
	}
	defer client.Close()
	return ops.Mirrors(ctx, &ops.Conn{Client: client, Target: c.Target(), Clock: a.Streams.Clock, Config: &c}, "")
}

func (a *App) printAccount(found account.Account) error {
	rows := make([]any, len(found.Stages))
	for i, s := range found.Stages {
		rows[i] = s
	}
	err := a.Print(command.Listing{Value: found, Rows: rows, Text: func(bool) error {
		_, err := io.WriteString(a.Streams.Out, accountText(found))
		return err
	}})
	if !found.IsAnswered() && (err == nil || command.IsBrokenPipe(err)) {
		return command.Exit(command.ExitUnknown)
	}
	return err
}

func accountText(found account.Account) string {
	outcomeWidth, amountWidth := 0, 0
	for _, s := range found.Stages {
		for _, f := range s.Figures {
			outcomeWidth, amountWidth = max(outcomeWidth, len(f.Outcome.Words())), max(amountWidth, len(f.Amount()))
		}
	}
	var lines []string
	for _, s := range found.Stages {
		lines = append(lines, s.Title())
		for _, f := range s.Figures {
			lines = append(lines, fmt.Sprintf("  %-*s  %*s  %s", outcomeWidth, f.Outcome.Words(), amountWidth, f.Amount(), f.RestsOn))
		}
		for _, note := range s.Notes {
			lines = append(lines, "  - "+note)
		}
		for _, why := range s.Unknown {
			lines = append(lines, "  - unknown: "+why)
		}
		lines = append(lines, "")
	}
	return strings.Join(lines, "\n")
}
