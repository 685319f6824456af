package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
)

const upgradeCheckLong = `Say whether each broker and controller can be stopped now, to start another version. It can if
the others answer and, without it, every partition keeps its min.insync.replicas and the
controllers keep their majority. Replace one at a time, and ask again before the next one.

The rule is that of "holdfast cluster can-stop". What waiting cannot cure, such as a topic with
one replica, is only listed.

It also says whether a new feature level waits to be finalised with "holdfast cluster upgrade",
what the level brings, and whether brokers can still go back to the older version.

Exit status: 0 if any one broker may be replaced now, 10 if not, with each reason; 1 if nobody
could be asked. --wait asks again until one may be replaced or the time is up.`

func (a *app) upgradeCheckCommand() *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{Use: "upgrade-check", Short: "Say whether each broker may be replaced now, and what an upgrade waits for",
		Long: upgradeCheckLong,
		Args: command.Words(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast upgrade-check\n  holdfast upgrade-check --wait 10m && restart-the-next-broker\n" +
			"  holdfast upgrade-check -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			if wait < 0 {
				return failure.Usagef("--wait %s: want a time such as 30s", wait)
			}
			return a.askWithin(cmd, wait, a.upgradeCheck)
		})}
	cmd.Flags().DurationVar(&wait, "wait", 0, "ask again until any one broker may be replaced, for at most this long")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// upgradeState is the answer of upgrade-check.
type upgradeState struct {
	// Replaceable: any one broker may be replaced now.
	Replaceable bool                `json:"replaceable"`
	Brokers     []replaceableBroker `json:"brokers"`
	Level       int                 `json:"feature_level"` // in force; 0: the brokers tell none
	Newest      int                 `json:"newest_feature_level"`
	// Finalizable: the newest level can be finalised. Otherwise Waits says why not, where it is
	// not in force.
	Finalizable bool     `json:"finalizable"`
	Waits       string   `json:"finalizing_waits_for,omitempty"`
	Brings      []string `json:"newest_level_brings"`
	// WayBack: brokers can go back to a version that knows no higher level than the one in force.
	WayBack bool `json:"way_back_open"`
	shrinks
	// Differences are defaults on which the brokers' files differ, while each goes by its own.
	Differences []string `json:"defaults_that_differ,omitempty"`
}

type replaceableBroker struct {
	ID          int32    `json:"id"`
	Version     string   `json:"version,omitempty"`      // empty: not known
	Level       int      `json:"newest_feature_level"`   // that it knows; 0: it does not say
	Away        bool     `json:"away"`                   // it is registered, and takes no part
	Replaceable bool     `json:"replaceable"`            //
	Reasons     []string `json:"reasons"`                // why not now
	Advice      []string `json:"advice,omitempty"`       // what to do about that
	Pauses      []string `json:"waits_while_it_is_away"` // whenever that is
}

func (a *app) upgradeCheck(ctx context.Context, adm *kadm.Client, wait time.Duration) error {
	began := a.Streams.Clock.Now()
	for {
		s, err := a.upgradeState(ctx, adm)
		if over := a.Streams.Clock.Since(began) >= wait; err != nil && (over || isDenied(err)) {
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
	if err := a.levelState(ctx, &s, levels); err != nil {
		return s, err
	}
	s.shrinks = a.shrinking(ctx, adm, levels)
	s.Differences = a.fileDifferences(ctx, adm, levels)
	for _, member := range cluster.Brokers {
		id, v := int32(member.ID), cluster.Replace(member.ID)
		b := replaceableBroker{ID: id, Version: cluster.Statuses[id].Version, Level: cmp.Or(levels.known[id], cluster.LevelOf(id)),
			Away: member.Fenced, Replaceable: len(v.Reasons) == 0, Advice: v.Advice,
			Reasons: append([]string{}, v.Reasons...), Pauses: append([]string{}, v.Pauses...)}
		s.Brokers, s.Replaceable = append(s.Brokers, b), s.Replaceable && b.Replaceable
	}
	s.Replaceable = s.Replaceable && len(s.Brokers) > 0
	slices.SortFunc(s.Brokers, func(x, y replaceableBroker) int { return int(x.ID) - int(y.ID) })
	return s, nil
}

// levelState fills in what is about feature levels.
func (a *app) levelState(ctx context.Context, s *upgradeState, l featureLevels) error {
	s.Level, s.Newest, s.WayBack = l.inForce, l.newest, l.waits()
	if !l.waits() {
		return nil
	}
	s.Brings = brings(l.inForce, l.newest)
	refusal, err := a.refusal(ctx, l)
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
		for _, d := range s.Differences {
			fmt.Fprintln(a.Streams.Out, "  ! "+display.Clean(d))
		}
		if text := s.levelText(); text != "" {
			fmt.Fprintln(a.Streams.Out, "\n"+text)
		}
		if text := s.text(false); text != "" {
			fmt.Fprintln(a.Streams.Out, "\n"+text)
		}
		return nil
	}})
}

// levelText says what the feature levels mean for an upgrade.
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
	fmt.Fprintf(&b, "Until then each broker can go back to the older version.\n%s", bringsText(s.Level, s.Newest))
	return b.String()
}
