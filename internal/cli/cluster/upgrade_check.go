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
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
)

const upgradeCheckLong = `A broker or controller may be replaced if the others answer and, without it, every partition keeps
its min.insync.replicas and the controllers keep their majority. Replace one at a time, and ask
again before the next one.

The check is the same as in "holdfast cluster can-stop". Problems that waiting cannot fix, such as a
topic with one replica, are only listed.

It also says whether a new feature level waits to be finalised with "holdfast cluster upgrade",
what the level brings, and whether brokers can still go back to the older version.

Run it in the new version before you replace the first broker: it fails if the cluster's feature
level is too low for that version, and says what to do.

Exit status: 0 if any one broker may be replaced now, 10 if not, with each reason; 1 if nobody
could be asked. With --level-only: 10 if the feature level is known to be too low, and otherwise 0.`

func (a *app) upgradeCheckCommand() *cobra.Command {
	var wait time.Duration
	var levelOnly bool
	cmd := &cobra.Command{Use: "upgrade-check", Short: "Say whether each broker may be replaced now, and what an upgrade waits for",
		Long: upgradeCheckLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast upgrade-check\n  holdfast upgrade-check --wait 10m && restart-the-next-broker\n" +
			"  holdfast upgrade-check -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if wait < 0 {
				return failure.Usagef("--wait %s: want a time such as 30s", wait)
			}
			if levelOnly {
				return a.checkLevel(cmd)
			}
			return a.checkWithin(cmd, wait, a.upgradeCheck)
		})}
	cmd.Flags().DurationVar(&wait, "wait", 0, "ask again until any one broker may be replaced, for at most this long")
	cmd.Flags().BoolVar(&levelOnly, "level-only", false, "check only the feature level; only warn if the cluster cannot be asked")
	cmd.MarkFlagsMutuallyExclusive("level-only", "wait")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDenied.For(cmd)
}

// checkLevel fails only if the cluster is known to be below the minimum feature level. The Helm chart runs it before each
// upgrade, which may be the repair of a cluster that is down.
func (a *app) checkLevel(cmd *cobra.Command) error {
	var l featureLevels
	err := a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error {
		a.SkipUnresponsive(ctx)
		return connect.Retry(ctx, a.App.App, ops.RequestTimeout/2, func(ctx context.Context) (err error) {
			l, err = a.featureLevels(ctx, adm)
			return err
		})
	})
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case err != nil:
		a.Talk("warning: the cluster's feature level is unknown: %v", err)
	case l.isBelowMinimum():
		return a.belowMinimum(l, command.ExitBad)
	case l.finalized == 0:
		a.Talk("warning: the brokers at %s tell no feature level", a.Target)
	default:
		a.Talk("the cluster uses feature level %d, which is high enough for this version", l.finalized)
	}
	return nil
}

// upgradeState is the output of `upgrade-check`.
type upgradeState struct {
	// Replaceable is true if any single broker can be stopped for an upgrade now.
	Replaceable bool                `json:"replaceable"`
	Brokers     []replaceableBroker `json:"brokers"`
	// Level is the finalised feature level, or 0 if the brokers report none.
	Level  int `json:"feature_level"`
	Newest int `json:"newest_feature_level"`
	// Finalizable is true if a newer feature level is pending and can be finalised. If it is pending and cannot be,
	// Waits gives the reason.
	Finalizable bool     `json:"finalizable"`
	Waits       string   `json:"finalizing_waits_for,omitempty"`
	Brings      []string `json:"newest_level_brings"`
	// CanDowngrade is true while a newer feature level is not finalised, so that brokers can still go back to a
	// version that supports only the current level.
	CanDowngrade bool `json:"way_back_open"`
}

type replaceableBroker struct {
	ID      int32  `json:"id"`
	Version string `json:"version,omitempty"` // empty if unknown
	// Level is the highest feature level that the broker supports, or 0 if unknown.
	Level       int      `json:"newest_feature_level"`
	Away        bool     `json:"away"`             // Away is true if the broker is registered but fenced.
	Replaceable bool     `json:"replaceable"`      //
	Reasons     []string `json:"reasons"`          // Reasons says why the broker cannot be stopped now.
	Advice      []string `json:"advice,omitempty"` // Advice says how to resolve the Reasons.
	// Pauses lists what halts whenever this broker is down, such as a topic with one replica.
	Pauses   []string `json:"waits_while_it_is_away"`
	Warnings []string `json:"warnings,omitempty"` // Warnings says why the broker may not come back.
}

func (a *app) upgradeCheck(ctx context.Context, adm *kadm.Client, wait time.Duration) error {
	began := a.Streams.Clock.Now()
	for {
		s, err := a.upgradeState(ctx, adm)
		if over := a.Streams.Clock.Since(began) >= wait; err != nil && (over || isDenied(err) || errors.Is(err, errBelowMinimum)) {
			return err
		} else if err == nil && (over || s.Replaceable) {
			if err := a.printUpgradeState(s); err != nil || s.Replaceable {
				return err
			}
			return command.Exit(command.ExitBad)
		}
		if !clock.Wait(ctx, a.Streams.Clock, ops.HealthEvery, nil) {
			return ctx.Err()
		}
	}
}

func (a *app) upgradeState(ctx context.Context, adm *kadm.Client) (upgradeState, error) {
	s := upgradeState{Replaceable: true, Brokers: []replaceableBroker{}, Brings: []string{}}
	cluster, _, err := a.Survey(ctx, adm)
	if err != nil {
		return s, err
	}
	cluster.AddReplicas(ctx, nil)
	levels, err := a.featureLevels(ctx, adm)
	if err != nil {
		return s, err
	}
	if levels.isBelowMinimum() {
		return s, a.belowMinimum(levels, command.ExitBad)
	}
	if err := a.fillLevels(ctx, &s, levels); err != nil {
		return s, err
	}
	for _, member := range cluster.Brokers {
		id, v := int32(member.ID), cluster.CanReplace(member.ID)
		b := replaceableBroker{ID: id, Version: cluster.Statuses[id].Version, Level: cmp.Or(levels.known[id], cluster.LevelOf(id)),
			Away: member.Fenced, Replaceable: len(v.Reasons) == 0, Advice: v.Advice, Warnings: v.Warnings,
			Reasons: append([]string{}, v.Reasons...), Pauses: append([]string{}, v.Pauses...)}
		s.Brokers, s.Replaceable = append(s.Brokers, b), s.Replaceable && b.Replaceable
	}
	s.Replaceable = s.Replaceable && len(s.Brokers) > 0
	slices.SortFunc(s.Brokers, func(x, y replaceableBroker) int { return int(x.ID) - int(y.ID) })
	return s, nil
}

// fillLevels fills in the fields of s that concern feature levels.
func (a *app) fillLevels(ctx context.Context, s *upgradeState, l featureLevels) error {
	s.Level, s.Newest, s.CanDowngrade = l.finalized, l.newest, l.isPending()
	if !l.isPending() {
		return nil
	}
	s.Brings = featuresBetween(l.finalized, l.newest)
	refusal, err := a.checkFinalize(ctx, l)
	if err != nil {
		return err
	}
	if s.Finalizable = refusal == nil; refusal != nil {
		s.Waits = refusal.Error()
	}
	return nil
}

func (a *app) printUpgradeState(s upgradeState) error {
	return a.Print(command.Listing{Value: s, Text: func(bool) error {
		var grid [][]any
		var notes []string
		for _, b := range s.Brokers {
			may, level, version := "yes", "?", b.Version
			switch {
			case !b.Replaceable:
				may = "no"
			case b.Away:
				may = "yes, it is away"
			}
			if b.Level > 0 {
				level = fmt.Sprint(b.Level)
			}
			if version == "" {
				version = "?"
			}
			grid = append(grid, []any{b.ID, display.Clean(version), level, may})
			for _, r := range b.Reasons {
				notes = append(notes, fmt.Sprintf("  - broker %d, not now: %s", b.ID, r))
			}
			for _, advice := range b.Advice {
				notes = append(notes, "    to do: "+advice)
			}
			for _, w := range b.Warnings {
				notes = append(notes, "  ! "+w)
			}
			for _, p := range b.Pauses {
				notes = append(notes, fmt.Sprintf("  ! broker %d, while it is away: %s", b.ID, p))
			}
		}
		if err := a.Grid([]any{"BROKER", "VERSION", "KNOWS LEVEL", "MAY BE REPLACED"}, grid); err != nil {
			return err
		}
		for _, n := range notes {
			fmt.Fprintln(a.Streams.Out, n)
		}
		if text := s.levelText(); text != "" {
			fmt.Fprintln(a.Streams.Out, "\n"+text)
		}
		return nil
	}})
}

// levelText explains whether an upgrade is waiting to be finalised, and what it brings. It returns "" if the
// brokers report no feature level.
func (s *upgradeState) levelText() string {
	var b strings.Builder
	switch {
	case s.Level == 0:
		return ""
	case s.Newest <= s.Level:
		return fmt.Sprintf("The cluster uses feature level %d, the newest that its brokers know. Versions that do not know it cannot "+
			"join.", s.Level)
	case s.Finalizable:
		fmt.Fprintf(&b, "The cluster uses feature level %d, and level %d waits to be finalised: `holdfast cluster upgrade`\n", s.Level,
			s.Newest)
	default:
		fmt.Fprintf(&b, "The cluster uses feature level %d, and an upgrade is not finished: %s\n", s.Level, s.Waits)
	}
	fmt.Fprintf(&b, "Until then each broker can go back to a version that knows level %d.\n%s", s.Level, newFeaturesText(s.Level, s.Newest))
	return b.String()
}
