package diagnose

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/ops/doctor"
)

// app runs the commands of this package.
type app struct{ *connect.App }

// Commands returns the commands that this package adds to the root command.
func Commands(with *connect.App) []*cobra.Command {
	return []*cobra.Command{(&app{App: with}).doctorCommand()}
}

const doctorLong = `Where the failure of one broker, host or rack, or one power cut, would lose records or stop writes,
doctor says why, and prints the command that fixes it. It also names producers with acks=0, groups
whose unread records retention is about to delete, and users whose logins keep failing. It changes
nothing.

Exit status: 0 nothing was found, 10 something was, 11 something could not be found out.
It needs permission to describe the cluster, its groups, and its topics with their settings.`

const doctorExample = `  holdfast doctor
  holdfast doctor --topic orders          every failure that matters to one topic
  holdfast doctor -O json
  holdfast doctor connect broker-1:9093   why a client cannot connect`

func (a *app) doctorCommand() *cobra.Command {
	var topics []string
	cmd := command.Parent("doctor", "Say which failures would lose records or stop writes, and how to fix that", nil,
		a.doctorConnectCommand())
	cmd.Long, cmd.Example = doctorLong, doctorExample
	cmd.RunE = command.Run(func(cmd *cobra.Command, _ []string) error {
		return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.doctor(ctx, adm, topics) })
	})
	cmd.Flags().StringSliceVarP(&topics, "topic", "t", nil, "only these topics, by name or pattern, each with all its failures")
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) doctor(ctx context.Context, adm *kadm.Client, topics []string) error {
	if slices.ContainsFunc(topics, command.IsPattern) {
		all, err := adm.ListTopicsWithInternal(ctx)
		if err != nil {
			return err
		}
		if topics, err = command.Matching(topics, all.Names(), "topic"); err != nil {
			return err
		}
	}
	facts, err := doctor.Survey(ctx, a.Conn, adm, topics)
	if err != nil {
		return err
	}
	r := risk.Assess(facts)
	r.ThreeDisks, r.All = risk.ChanceOfThree(facts), r.AllFindings()
	if len(topics) == 0 {
		if r.Replacement, err = doctor.SlowestReplacement(ctx, a.Conn, facts); err != nil {
			r.NoEstimate = err.Error()
		}
	}
	rows := []any{map[string]any{"level": r.Level, "failures_to_loss": r.ToLoss, "failures_to_stop": r.ToStop,
		"findings": r.Findings, "unknown": r.Unknown, "three_lost_disks": r.ThreeDisks, "slowest_replacement": r.Replacement,
		"replacement_unknown": r.NoEstimate, "all_findings": r.All, "advice": r.Advice}}
	for i := range r.Topics {
		rows = append(rows, &r.Topics[i])
	}
	err = a.Print(command.Listing{Value: r, Rows: rows, Text: func(wide bool) error {
		_, err := fmt.Fprint(a.Streams.Out, text(&r, wide || len(topics) > 0, wide))
		return err
	}})
	switch {
	case err != nil:
		return err
	case r.Level > finding.Unknown:
		return command.Exit(command.ExitBad)
	case r.Level == finding.Unknown:
		return command.Exit(command.ExitUnknown)
	}
	return nil
}
