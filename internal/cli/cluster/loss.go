package cluster

import (
	"cmp"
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
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/health"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/report"
)

const lossLong = `Show and accept the entries of the loss ledger.

The cluster records every time that a partition continued without acknowledged records, and every
destructive change: deleted topics, settings that keep less, replaced data directories. It keeps
500 losses and 500 changes. Retention, compaction and "topic trim" are not recorded here, but in
the brokers' logs.

A loss that nobody decided on is "open": "cluster health" fails until an operator accepts it.
Forced recoveries, and losses of topics in page-cache mode, need no acceptance.`

func (a *app) lossCommand() *cobra.Command {
	c := command.Parent("loss", "Show and accept losses and destructive changes", []string{"losses"}, a.lossListCommand(), a.lossAcceptCommand())
	c.Long = lossLong
	return connect.SecretIfDenied.For(c)
}

func (a *app) lossListCommand() *cobra.Command {
	var onlyOpen bool
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List losses, forced decisions and destructive changes",
		Long: "Retention, compaction and `topic trim` are not recorded here, but in the brokers' logs.",
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast loss list\n  holdfast loss list --open -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error {
				entries, err := readLossLedger(ctx, a, adm)
				if err != nil {
					return err
				}
				if onlyOpen {
					entries = openLosses(entries)
				}
				switch {
				case len(entries) == 0 && onlyOpen:
					a.Talk("no loss is open on %s", a.Target)
				case len(entries) == 0:
					a.Talk("the loss ledger of %s has no entries", a.Target)
				}
				err = printIncidents(a, entries)
				warnOfStaleOffsets(a, entries)
				return err
			})
		})}
	cmd.Flags().BoolVar(&onlyOpen, "open", false, "only the losses that nobody has accepted")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// warnOfStaleOffsets warns about the effect on consumers' offsets if the entries include data loss or a deleted
// topic. The user may not have seen that warning, if no Holdfast command caused the entry.
func warnOfStaleOffsets(a *app, entries []report.Incident) {
	if mayReuseOffsets(entries) {
		a.Talk("%s", healthcheck.PositionsAfterLoss)
	}
	if slices.ContainsFunc(entries, func(x report.Incident) bool { return x.Cause == meta.TopicDeleted.String() }) {
		a.Talk("%s", healthcheck.PositionsAfterDeletion)
	}
}

// mayReuseOffsets reports whether new records may get the offsets of a loss among the entries. The offsets of lost
// evicted records are never used again, even after an operator has given the records up.
func mayReuseOffsets(entries []report.Incident) bool {
	isEvicted := func(x report.Incident) bool { return x.Cause == meta.EvictedRecordsLost.String() }
	var evicted []report.IncidentRange
	for _, x := range entries {
		if isEvicted(x) {
			evicted = append(evicted, x.Ranges...)
		}
	}
	isElsewhere := func(r report.IncidentRange) bool {
		return !slices.ContainsFunc(evicted, func(e report.IncidentRange) bool { return e.Topic == r.Topic && e.Partition == r.Partition })
	}
	return slices.ContainsFunc(entries, func(x report.Incident) bool {
		if x.Cause == meta.RecordsDeclaredLost.String() && len(x.Ranges) > 0 {
			return slices.ContainsFunc(x.Ranges, isElsewhere)
		}
		return x.Loss && !isEvicted(x)
	})
}

// lossAccept holds the arguments and flags of `loss accept`.
type lossAccept struct {
	numbers []int64
	all     bool
	reason  string
}

func (a *app) lossAcceptCommand() *cobra.Command {
	var o lossAccept
	cmd := &cobra.Command{Use: "accept [NUMBER...]", Short: "Accept losses, so that the cluster counts as healthy again",
		Long: "The numbers are those of `holdfast loss list`. No record changes, and the entries stay in the\n" +
			"ledger, with who accepted them. This needs the Alter permission on the cluster.",
		Args: command.ArgRange(0, command.Unlimited), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast loss accept 7 --reason 'replayed from the database'\n  holdfast loss accept --all",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error {
			if o.all == (len(args) > 0) {
				return failure.Usagef("give either the numbers of the losses, or --all; `holdfast loss list --open` shows them")
			}
			for _, word := range args {
				number, err := strconv.ParseInt(word, 10, 64)
				if err != nil || number < 1 {
					return failure.Usagef("%s: expected the number of a loss", display.Clean(word))
				}
				o.numbers = append(o.numbers, number)
			}
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error { return o.run(ctx, a, adm) })
		})}
	cmd.Flags().BoolVar(&o.all, "all", false, "every loss that is open now")
	cmd.Flags().StringVar(&o.reason, "reason", "", "what was done about it; it is stored with the entry")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// run accepts the chosen losses. It sends explicit entry numbers even with --all, so that a loss that happens in
// the meantime stays open.
func (o lossAccept) run(ctx context.Context, a *app, adm *kadm.Client) error {
	entries, err := readLossLedger(ctx, a, adm)
	if err != nil {
		return err
	}
	chosen, err := o.choose(entries)
	if err != nil {
		return err
	}
	var numbers []int64
	for _, x := range openLosses(chosen) {
		numbers = append(numbers, x.Number)
	}
	if len(numbers) == 0 {
		a.Talk("nothing to accept: no such loss is open on %s", a.Target)
	} else if err := health.AcceptLosses(ctx, a.Client, numbers, o.reason); err != nil {
		return fmt.Errorf("accept losses: %w", err)
	}
	results := []acceptedLoss{}
	for _, x := range chosen {
		results = append(results, acceptedLoss{Number: x.Number, Cause: x.Cause, Where: rangesText(x, rangesShown), Changed: x.Open,
			Cluster: a.Target})
	}
	_, err = command.PrintOutcomes(a, results, acceptedLoss.outcome)
	return err
}

func (o lossAccept) choose(entries []report.Incident) (chosen []report.Incident, err error) {
	if o.all {
		return openLosses(entries), nil
	}
	for _, number := range slices.Compact(slices.Sorted(slices.Values(o.numbers))) {
		at := slices.IndexFunc(entries, func(x report.Incident) bool { return x.Number == number })
		if at < 0 {
			return nil, fmt.Errorf("the loss ledger has no entry %d, so nothing was accepted: see `holdfast loss list`", number)
		}
		chosen = append(chosen, entries[at])
	}
	return chosen, nil
}

// acceptedLoss is the result of `loss accept` for one entry of the loss ledger.
type acceptedLoss struct {
	Number  int64  `json:"number"`
	Cause   string `json:"cause"`
	Where   string `json:"where"`
	Changed bool   `json:"changed"` // Changed is true if the entry was open before this command.
	Cluster string `json:"cluster"`
}

func (x acceptedLoss) outcome() command.Outcome {
	o := command.Outcome{Name: fmt.Sprint("entry ", x.Number), Result: "accepted", Detail: display.Clean(x.Cause + ": " + x.Where), Cluster: x.Cluster}
	if !x.Changed {
		o.Result = "was not open"
	}
	return o
}

func openLosses(entries []report.Incident) []report.Incident {
	return slices.DeleteFunc(slices.Clone(entries), func(x report.Incident) bool { return !x.Open })
}

// readLossLedger fetches the loss ledger from every broker and returns the copy of the broker with the newest
// metadata.
func readLossLedger(ctx context.Context, a *app, adm *kadm.Client) ([]report.Incident, error) {
	brokers, err := ops.ListBrokers(ctx, a.Client)
	if err != nil {
		return nil, err
	}
	return health.LossLedger(ctx, a.Doors(ctx, adm, brokers), a.Target)
}

func printIncidents(a *app, entries []report.Incident) error {
	rows := make([]any, len(entries))
	for i := range entries {
		rows[i] = entries[i]
	}
	return a.Print(command.Listing{Value: entries, Rows: rows, Text: func(wide bool) error {
		header := []any{"NUMBER", "TIME", "CAUSE", "STATE", "BY", "PARTITIONS", "WHERE", "REASON"}
		if wide {
			header = append(header, "ACCEPTED")
		}
		var grid [][]any
		for _, x := range entries {
			where := rangesText(x, rangesShown)
			if wide {
				where = rangesText(x, len(x.Ranges))
			}
			by := cmp.Or(access.UserText(x.Principal, x.DisplayName), "-")
			row := []any{x.Number, x.Time.Format(time.RFC3339), x.Cause, stateOfIncident(x), by, x.Partitions,
				where, cmp.Or(x.Reason, "-"), acceptanceText(x.Accepted)}
			grid = append(grid, row[:len(header)])
		}
		return a.Grid(header, grid)
	}})
}

// rangesShown is the number of offset ranges that a row of `loss list` shows without -O wide.
const rangesShown = 3

func stateOfIncident(x report.Incident) string {
	switch {
	case x.Open && x.Folded > 0:
		return fmt.Sprintf("open (%d losses)", x.Folded)
	case x.Open:
		return "open"
	case x.Loss:
		return "accepted"
	}
	return "-"
}

func acceptanceText(s *report.Statement) string {
	if s == nil {
		return "-"
	}
	return strings.TrimSuffix(fmt.Sprintf("%s by %s: %s", s.Time.Format(time.RFC3339), s.Principal, s.Reason), ": ")
}

// rangesText formats up to `most` of an incident's offset ranges, for example "orders-0 offsets 7 to 9, pay-1 from
// offset 5, ...".
func rangesText(x report.Incident, most int) string {
	var parts []string
	ranges := slices.SortedStableFunc(slices.Values(x.Ranges), func(p, q report.IncidentRange) int {
		return survivor.UsersFirst(p.Topic, q.Topic)
	})
	for _, r := range ranges[:min(len(x.Ranges), most)] {
		parts = append(parts, r.Text)
	}
	// An incident about whole topics gives their number in its reason, so x.Partitions is not compared for it.
	ofTopics := len(x.Ranges) > 0 && x.Ranges[0].Partition < 0
	if len(parts) < len(x.Ranges) || !ofTopics && len(parts) < x.Partitions {
		parts = append(parts, "...")
	}
	return cmp.Or(strings.Join(parts, ", "), "-")
}
