package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const canStopLong = `Brokers and controllers can be stopped if, without them, every partition that has a replica there
takes writes and keeps a safe copy, and the controllers keep their majority. Deleted topics only get
a warning. --rack stands for all brokers and controllers with that broker.rack. Nothing is changed.

If the answer is yes, the command also shows how many more members may fail meanwhile, and what
would become unavailable first. If it is no, it shows why, and what to do. Unlike upgrade-check, it
also says no for anything that is unavailable whenever the broker stops, such as a topic with one
replica.

Exit status: 0 yes, 10 no, 11 not known, because somebody has not answered; 1 if nobody could be
asked, or no member has the id or the rack.`

func canStopCommand(a *app) *cobra.Command {
	var wait time.Duration
	var racks []string
	cmd := &cobra.Command{Use: "can-stop [ID...]", Short: "Say whether these brokers can be stopped together now", Long: canStopLong,
		Args: command.ArgRange(0, command.Unlimited), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast cluster can-stop 2\n  holdfast cluster can-stop --rack zone-a --wait 10m && power-off-the-rack\n" +
			"  holdfast cluster can-stop 2 -O json",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if wait < 0 {
				return failure.Usagef("--wait %s: expected a duration such as 30s", wait)
			}
			if len(args)+len(racks) == 0 || slices.Contains(racks, "") {
				return failure.Usagef("missing argument: give broker ids, or --rack NAME; `holdfast cluster info` lists both")
			}
			ids, err := parseMemberIDs(args)
			if err != nil {
				return err
			}
			return a.checkWithin(cmd, wait, stopCheck{a, ids, racks}.poll)
		})}
	cmd.Flags().DurationVar(&wait, "wait", 0, "ask again until they can be stopped, for at most this long")
	cmd.Flags().StringArrayVar(&racks, "rack", nil, "all members with this broker.rack `name`; can be repeated")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return connect.SecretIfDenied.For(cmd)
}

// parseMemberIDs parses node ids given as separate arguments or separated by commas. It returns them sorted and
// without duplicates.
func parseMemberIDs(args []string) (ids []kafka.BrokerID, err error) {
	if len(args) == 0 {
		return nil, nil
	}
	for word := range strings.SplitSeq(strings.Join(args, ","), ",") {
		id, err := strconv.ParseInt(word, 10, 32)
		if err != nil || id < 0 {
			return nil, failure.Usagef("%q is not a broker id; `holdfast cluster info` lists the brokers, and --rack names a rack",
				display.Clean(word))
		}
		ids = append(ids, kafka.BrokerID(id))
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// stopCheck is one run of `cluster can-stop`, which checks whether the nodes in `ids` and in the `racks` can be stopped
// together.
type stopCheck struct {
	*app
	ids   []kafka.BrokerID
	racks []string
}

// stopResult is the output of `cluster can-stop`.
type stopResult struct {
	Brokers []kafka.BrokerID `json:"brokers"`
	CanStop bool             `json:"can_stop"`
	Answer  string           `json:"answer"` // "yes", "no" or "unknown"
	// Headroom is the number of further nodes that may fail while these are stopped, and Tightest says what would
	// halt first. Both are set only if the answer is yes.
	Headroom  *int           `json:"headroom,omitempty"`
	Tightest  string         `json:"tightest,omitempty"`
	Obstacles []stopObstacle `json:"obstacles"`
	Warnings  []stopObstacle `json:"warnings"`
}

type stopObstacle struct {
	What   string `json:"what"`
	Advice string `json:"advice,omitempty"`
}

func (q stopCheck) poll(ctx context.Context, adm *kadm.Client, wait time.Duration) error {
	began := q.Streams.Clock.Now()
	for {
		seen, err := q.SurveyStop(ctx, adm, q.ids, q.racks...)
		over := q.Streams.Clock.Since(began) >= wait
		if err != nil && (over || isDenied(err)) {
			return err
		}
		if err == nil {
			if err := q.checkRacks(seen); err != nil {
				return err
			}
			ids := seen.WithRacks(q.ids, q.racks)
			v := seen.CanStop(ids)
			if !seen.Foreign && len(v.NonMembers) > 0 && len(seen.Unanswered) == 0 {
				return failure.WithFix(fmt.Errorf("the cluster at %s has no member with the id %s", q.Target, idsText(v.NonMembers)),
					"`holdfast cluster info` lists the brokers, `holdfast cluster controllers` the controllers.")
			}
			if over || seen.Foreign || v.Worst() == finding.Warning {
				return q.report(ids, v)
			}
		}
		if !clock.Wait(ctx, q.Streams.Clock, ops.HealthEvery, nil) {
			return ctx.Err()
		}
	}
}

// checkRacks returns an error if no member is known to be in one of the racks. A misspelled rack must not get a yes.
func (q stopCheck) checkRacks(seen *healthcheck.Cluster) error {
	var known []string
	for _, b := range seen.Brokers {
		if b.Rack != "" && !slices.Contains(known, b.Rack) {
			known = append(known, b.Rack)
		}
	}
	for _, rack := range q.racks {
		if !slices.Contains(known, rack) {
			return fmt.Errorf("no member of the cluster at %s is known to be in the rack %q: name one of %q, or give broker ids", q.Target,
				rack, known)
		}
	}
	return nil
}

func (q stopCheck) report(ids []kafka.BrokerID, v healthcheck.StopResult) error {
	out := stopResult{Brokers: ids, Answer: "no", Obstacles: []stopObstacle{}, Warnings: []stopObstacle{}}
	status := command.Exit(command.ExitBad)
	switch v.Worst() {
	case finding.Warning:
		out.CanStop, out.Answer, out.Headroom, out.Tightest, status = true, "yes", &v.Headroom, v.Tightest, nil
	case finding.Unknown:
		out.Answer, status = "unknown", command.Exit(command.ExitUnknown)
	}
	for _, o := range v.Obstacles {
		if o.Severity == finding.Warning {
			out.Warnings = append(out.Warnings, stopObstacle{o.Text, o.Advice})
		} else {
			out.Obstacles = append(out.Obstacles, stopObstacle{o.Text, o.Advice})
		}
	}
	if err := q.Print(command.Listing{Value: out, Text: func(bool) error {
		_, err := fmt.Fprint(q.Streams.Out, out.text())
		return err
	}}); err != nil {
		return err
	}
	return status
}

func (s stopResult) text() string {
	who, together := fmt.Sprint("broker ", s.Brokers[0]), ""
	if len(s.Brokers) > 1 {
		who, together = "brokers "+strings.ReplaceAll(strings.Trim(fmt.Sprint(s.Brokers), "[]"), " ", ", "), " together"
	}
	var b strings.Builder
	switch s.Answer {
	case "yes":
		fmt.Fprintf(&b, "yes: %s can be stopped%s now\nheadroom: %d more may fail meanwhile; %s\n", who, together, *s.Headroom, s.Tightest)
	case "no":
		fmt.Fprintf(&b, "NO: do not stop %s%s now\n", who, together)
	default:
		fmt.Fprintf(&b, "NOT KNOWN: do not stop %s%s now\n", who, together)
	}
	writeObstacles(&b, "-", s.Obstacles)
	writeObstacles(&b, "!", s.Warnings)
	return b.String()
}

// writeObstacles writes one line for each obstacle. Consecutive obstacles with the same advice share one advice
// line below them.
func writeObstacles(b *strings.Builder, mark string, list []stopObstacle) {
	for i, o := range list {
		fmt.Fprintf(b, "  %s %s\n", mark, o.What)
		if o.Advice != "" && (i+1 == len(list) || list[i+1].Advice != o.Advice) {
			fmt.Fprintf(b, "    to do: %s\n", o.Advice)
		}
	}
}
