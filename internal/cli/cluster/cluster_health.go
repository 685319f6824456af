package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/topics"
	"holdfast/internal/cluster/verdict"
	"holdfast/internal/platform/clock"
)

// Health is the verdict over a cluster.
type Health struct {
	Healthy  bool     `json:"healthy"`
	Reasons  []string `json:"reasons"`  // why not; empty where it is
	Warnings []string `json:"warnings"` // what does not stop anything yet, or could not be asked
	Brokers  int      `json:"brokers"`
	Topics   int      `json:"topics"`
	// Partitions of all topics, those without a leader, those that refuse writes,
	// those with a replica that is not in sync.
	Partitions      int `json:"partitions"`
	Leaderless      int `json:"leaderless_partitions"`
	Refusing        int `json:"refusing_partitions"`
	UnderReplicated int `json:"under_replicated_partitions"`
	// Seen and Metadata are what the verdict goes by.
	Seen     *verdict.Cluster `json:"-"`
	Metadata kadm.Metadata    `json:"-"`
	// mayPass: what was found may come from answers of different moments.
	mayPass bool
}

const healthLong = `Check every broker, controller and partition. The exit status is 0 if all is well, 10 if there
is a problem (each is printed), and 1 if no broker could be asked.

Status 0 guarantees that:
  - every registered broker and controller has answered for itself, and none has corrupt records
  - every partition has a leader, takes writes, and has all its replicas in sync (but for
    those that a balance or a drain is still copying; a move by hand has to have ended)
  - every voter is up (but for a removed one whose vote nobody can take), and any one broker
    may be stopped, apart from the pauses that upgrade-check lists
  - no disk hangs, and no broker is demoted
  - every consumer group is loaded and has room, and logins can work
  - every coordinator of transactions is loaded and can write, and no transaction is stuck or in doubt
  - nothing is in doubt: every setting of retention and compaction is valid, and every loss
    has been accepted

Lines that begin with "!" are warnings, and do not change the status. --wait checks again until
all is well or the time is up.

The command needs only the port for clients, and the right to describe the cluster.
On a broker's machine, whoever can read the broker's secret needs no login.`

func (a *app) clusterHealthCommand() *cobra.Command {
	var wait time.Duration
	var watch bool
	cmd := &cobra.Command{Use: "health", Short: "Check the cluster, and say what is wrong", Long: healthLong, Args: command.Words(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster health\n  holdfast cluster health --wait 30s && next-step\n  holdfast cluster health -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if wait < 0 {
				return command.Usagef("--wait %s: expected a duration such as 30s", wait)
			}
			if watch {
				return a.Watch(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.clusterHealth(ctx, adm, 0) })
			}
			err := a.askWithin(cmd, wait, a.clusterHealth)
			if hanging, is := errors.AsType[*connect.HangingError](err); is {
				h := Health{Reasons: hanging.Reasons,
					Warnings: []string{"the rest of the cluster was not seen: name another broker with -b"}}
				return cmp.Or(a.printHealth(h), command.Exit(command.ExitBad))
			}
			return err
		})}
	cmd.Flags().DurationVar(&wait, "wait", 0, "check again until all is well, for at most this long")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	cmd.MarkFlagsMutuallyExclusive("wait", "watch")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// refusalLooks is how often partitions are looked at again that seem to refuse writes.
const refusalLooks = 3

func (a *app) clusterHealth(ctx context.Context, adm *kadm.Client, wait time.Duration) error {
	began := a.Streams.Clock.Now()
	for {
		h, err := Judge(ctx, a.App.App, adm)
		if err != nil && (isDenied(err) || a.Streams.Clock.Since(began) >= wait) {
			return err
		}
		if err == nil && (h.Healthy || a.Streams.Clock.Since(began) >= wait) {
			h.Warnings = append(h.Warnings, a.levelWarning(ctx, adm)...)
			if err := a.printHealth(h); err != nil {
				return err
			}
			if !h.Healthy {
				return command.Exit(command.ExitBad)
			}
			return nil
		}
		if !clock.Wait(ctx, a.Streams.Clock, connect.HealthEvery, nil) {
			return ctx.Err()
		}
	}
}

// Judge is the verdict of cluster health, without its warning about feature levels.
func Judge(ctx context.Context, with *connect.App, adm *kadm.Client) (Health, error) {
	a := &app{App: &topics.App{App: with}}
	h, err := a.judge(ctx, adm)
	for look := 0; look < refusalLooks && err == nil && h.mayPass && clock.Wait(ctx, a.Streams.Clock, connect.HealthEvery, nil); look++ {
		// The in-sync sets are older than the settings, or of a broker that learns later, or a topic has just been deleted.
		h, err = a.judge(ctx, adm)
	}
	return h, err
}

// judge asks everybody once.
func (a *app) judge(ctx context.Context, adm *kadm.Client) (Health, error) {
	s, m, err := a.Survey(ctx, adm)
	if err != nil {
		return Health{}, err
	}
	v := s.Judge()
	v.Reasons = append(v.Reasons, a.stalls(ctx, adm, s.Brokers)...)
	if v.Well() { // else a broker that is down has its own line
		for _, address := range s.StillSilent() {
			v.Reasons = append(v.Reasons, verdict.Reason{Severity: verdict.Problem, Text: "nothing answers at " + command.Clean(address) +
				", although all brokers are up: its listener or its broker is gone, and clients that know only this address are cut off"})
		}
	}
	return Health{Healthy: v.Well(), Reasons: v.Of(verdict.Problem, verdict.Unknown), Warnings: v.Of(verdict.Warning),
		Brokers: s.LiveBrokers(), Topics: max(len(m.Topics), s.Topics()), Partitions: len(s.Partitions),
		Leaderless: v.Leaderless, Refusing: v.Refusing, UnderReplicated: v.UnderReplicated, Seen: &s.Cluster, Metadata: m,
		mayPass: v.Refusing > 0 || s.HasNewcomer() || s.Shifted ||
			slices.ContainsFunc(s.Partitions, func(p verdict.Partition) bool { return p.MinISR == 0 && !s.Foreign }),
	}, nil
}

func (a *app) printHealth(h Health) error {
	return a.Print(command.Listing{Value: h, Text: func(bool) error {
		out := a.Streams.Out
		verdict := "healthy"
		if !h.Healthy {
			verdict = "NOT healthy"
		}
		fmt.Fprintf(out, "%s: %d broker(s), %d partition(s) of %d topic(s); %d without a leader, %d that refuse writes, %d with a replica not in sync\n",
			verdict, h.Brokers, h.Partitions, h.Topics, h.Leaderless, h.Refusing, h.UnderReplicated)
		for _, r := range h.Reasons {
			fmt.Fprintf(out, "  - %s\n", r)
		}
		for _, w := range h.Warnings {
			fmt.Fprintf(out, "  ! %s\n", w)
		}
		return nil
	}})
}
