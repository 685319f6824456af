package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/health"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
)

const healthLong = `The exit status is 0 if all is well, 10 if there is a problem (each is printed), and 1 if no broker
could be asked.

Status 0 guarantees that:
  - every registered broker and controller has answered for itself, and none has corrupt records
  - every partition has a leader, takes writes, and has all its replicas in sync (but for
    those that a balance or a drain is still copying; a manual reassignment must have ended)
  - every voter is up (but for a removed one whose vote nobody can take), and any one broker
    may be stopped, apart from the pauses that upgrade-check lists
  - no disk hangs, no broker is demoted, and no broker has reached max.connections
  - every consumer group is loaded and has room, and logins can work
  - every coordinator of transactions is loaded and can write, and no transaction is stuck or in doubt
  - nothing is in doubt: every setting of retention and compaction is valid, and every loss
    has been accepted

Lines that begin with "!" are warnings, and do not change the status. Topics with the same problem
share a line; -O wide and -O json list each topic.

The command needs only the port for clients, and permission to describe the cluster.
On a broker's machine, whoever can read the broker's secret needs no login.`

func (a *app) clusterHealthCommand() *cobra.Command {
	var wait time.Duration
	var watch bool
	cmd := &cobra.Command{Use: "health", Short: "Check the cluster, and say what is wrong", Long: healthLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster health\n  holdfast cluster health --wait 30s && next-step\n  holdfast cluster health -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if wait < 0 {
				return failure.Usagef("--wait %s: expected a duration such as 30s", wait)
			}
			if watch {
				return a.Watch(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.clusterHealth(ctx, adm, 0) })
			}
			err := a.checkWithin(cmd, wait, a.clusterHealth)
			if hanging, is := errors.AsType[*connect.HangingError](err); is {
				var h health.Health
				h.SetFindings(hanging.Health)
				h.Warn(finding.NotChecked, "the rest of the cluster was not seen: name another broker with -b")
				return cmp.Or(a.printHealth(h), command.Exit(command.ExitBad))
			}
			return err
		})}
	cmd.Flags().DurationVar(&wait, "wait", 0, "check again until all is well, for at most this long")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	cmd.MarkFlagsMutuallyExclusive("wait", "watch")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDeniedOrClosed.For(cmd)
}

func (a *app) clusterHealth(ctx context.Context, adm *kadm.Client, wait time.Duration) error {
	began := a.Streams.Clock.Now()
	for {
		h, err := health.Check(ctx, a.Conn, adm)
		if err != nil && (isDenied(err) || a.Streams.Clock.Since(began) >= wait) {
			return err
		}
		if err == nil && (h.Healthy || a.Streams.Clock.Since(began) >= wait) {
			a.warnOfUpgrade(ctx, adm, &h)
			if err := a.printHealth(h); err != nil {
				return err
			}
			if !h.Healthy {
				return command.Exit(command.ExitBad)
			}
			return nil
		}
		if !clock.Wait(ctx, a.Streams.Clock, ops.HealthEvery, nil) {
			return ctx.Err()
		}
	}
}

func (a *app) printHealth(h health.Health) error {
	return a.Print(command.Listing{Value: h, Text: func(wide bool) error {
		out := a.Streams.Out
		verdict := "healthy"
		if !h.Healthy {
			verdict = "NOT healthy"
		}
		unknown := ""
		if h.Unasked > 0 {
			unknown = fmt.Sprintf(", %d unknown", h.Unasked)
		}
		fmt.Fprintf(out, "%s: %s, %s of %s; %d without a leader, %s writes, %d with a replica not in sync%s\n", verdict,
			units.Plural(h.Brokers, "broker"), units.Plural(h.Partitions, "partition"), units.Plural(h.Topics, "topic"), h.Leaderless,
			units.PluralAs(h.Refusing, "that refuses", "that refuse"), h.UnderReplicated, unknown)
		reasons := h.Summary
		if wide {
			reasons = h.Reasons
		}
		for _, r := range reasons {
			fmt.Fprintf(out, "  - %s\n", r)
		}
		for _, w := range h.Warnings {
			fmt.Fprintf(out, "  ! %s\n", w)
		}
		if wide && len(h.Findings) > 0 {
			fmt.Fprintf(out, "codes: %s\n", codesOf(h.Findings))
		}
		return nil
	}})
}

// codesOf lists the code of each kind of finding once.
func codesOf(findings []finding.Finding) string {
	var codes []string
	for _, f := range findings {
		if !slices.Contains(codes, f.Kind.Code) {
			codes = append(codes, f.Kind.Code)
		}
	}
	return strings.Join(codes, ", ")
}
