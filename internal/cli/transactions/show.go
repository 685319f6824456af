package transactions

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/txns"
)

const listLong = `The oldest transaction comes first. Readers of committed records wait at the first record of each.

  Ongoing         open: its producer ends it, or its timeout
  PrepareCommit   decided, and its markers are being written; so is PrepareAbort
  InDoubt         records were lost and its outcome is unknown: "holdfast txn resolve" ends it
  Unknown         open in a partition, and no coordinator has named it

Exit status: 11 if a broker has not answered, so that the list may be incomplete. What is in
doubt in a partition shows only while that partition has a leader.`

func (a *app) listCommand() *cobra.Command {
	var all, watch bool
	var topics []string
	cmd := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List unfinished transactions", Long: listLong,
		Args: command.ArgRange(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		Example: "  holdfast txn list\n  holdfast txn list --topic orders --watch\n  holdfast txn list --all -O jsonl",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			list := func(ctx context.Context, adm *kadm.Client) error { return a.list(ctx, adm, all, topics) }
			if watch {
				return a.Watch(cmd, list)
			}
			return a.Ask(cmd, list)
		})}
	cmd.Flags().BoolVarP(&all, "all", "a", false, "also the transactional ids that are idle")
	cmd.Flags().StringSliceVarP(&topics, "topic", "t", nil, "only those that have joined one of these topics")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh every second until Ctrl-C")
	a.CompleteFlag(cmd, "topic", a.CompleteTopics)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) list(ctx context.Context, adm *kadm.Client, all bool, topics []string) error {
	f, err := txns.List(ctx, a.Conn, adm, txns.ListOptions{Idle: all})
	if err != nil {
		return err
	}
	f.List = slices.DeleteFunc(f.List, func(t *txns.Transaction) bool { return len(topics) > 0 && !t.HasJoined(topics...) })
	return a.print(f, func(wide bool) error {
		header := []any{"TRANSACTIONAL-ID", "STATE", "AGE", "TIMEOUT", "PARTITIONS"}
		if wide {
			header = append(header, "PRODUCER", "EPOCH", "COORDINATOR")
		}
		var grid [][]any
		for _, t := range f.List {
			row := []any{t.Name(), t.StatusLabel(), txns.MillisOrDash(t.AgeMs), txns.MillisOrDash(int64(t.TimeoutMs)), t.Where(),
				t.Producer, t.Epoch, number(t.Coordinator)}
			grid = append(grid, row[:len(header)])
		}
		return a.Grid(header, grid)
	})
}

// print prints the transactions in f. If the list may be incomplete, it also prints the reasons and returns exit
// status 11.
func (a *app) print(f *txns.Findings, text func(wide bool) error) error {
	rows := make([]any, len(f.List))
	for i, t := range f.List {
		rows[i] = t
	}
	if err := a.Print(command.Listing{Value: append([]*txns.Transaction{}, f.List...), Rows: rows, Text: text}); err != nil {
		return err
	}
	for _, c := range f.Conflicts {
		a.Talk("warning: %s", c.Text())
	}
	lacks := f.Lacks()
	for _, m := range lacks {
		a.Talk("warning: %s", m)
	}
	if len(lacks) > 0 {
		return command.Exit(command.ExitUnknown)
	}
	return nil
}

func number[T int32 | int64](n T) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

const describeLong = `Show the newest transaction of an id: its state, where it holds readers back, which markers are
outstanding and why, and what ends it. An older one that a partition still has open is shown, too.

A transaction is weak if it has written to a topic with durability=page-cache: a power cut can take
its records there, although it stays committed elsewhere.`

func (a *app) describeCommand() *cobra.Command {
	var c txns.Selector
	cmd := &cobra.Command{Use: "describe ID", Aliases: []string{"desc", "info"}, Short: "Show a transaction, and what it waits for",
		Long: describeLong, Example: "  holdfast txn describe billing-1\n  holdfast txn describe --producer-id 1007 -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error {
				f, err := a.find(ctx, adm, c)
				if err != nil {
					return err
				}
				for _, t := range f.List {
					t.FindMarkers(ctx, a.Client)
				}
				return a.print(f, func(bool) error { return a.printEach(f.List) })
			})
		})}
	a.addSelectorFlags(cmd, &c)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

const permissionsHint = "To see a transaction, a login needs Describe on its id; to end one, also Describe and Alter on the cluster."

// find returns the transactions that c selects. It returns an error if there are none.
func (a *app) find(ctx context.Context, adm *kadm.Client, c txns.Selector) (*txns.Findings, error) {
	f, err := txns.SurveyOf(ctx, a.Conn, adm, c)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", c, err)
	case len(f.List) > 0:
		return f, nil
	case f.Denied:
		return nil, failure.WithFix(fmt.Errorf("%s cannot be looked for: %s", c, strings.Join(f.Missing, "; ")), permissionsHint)
	case len(f.Missing) > 0:
		return nil, &failure.Failure{Code: command.ExitUnknown, Fix: "`holdfast cluster health` says what is wrong.",
			Err: fmt.Errorf("no %s was found, but %s", c, strings.Join(f.Missing, "; "))}
	}
	return nil, fmt.Errorf("%s: %w", c, kerr.TransactionalIDNotFound)
}

func (a *app) printEach(list []*txns.Transaction) error {
	for i, t := range list {
		text := headOf(t) + tableOf(t) + "\n" + t.Advice(len(list) > 1) + "\n"
		if i > 0 {
			text = "\n" + text
		}
		if _, err := io.WriteString(a.Streams.Out, text); err != nil {
			return err
		}
	}
	return nil
}

func headOf(t *txns.Transaction) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Transaction:  %s\nState:        %s\nProducer:     %d, epoch %d", t.Name(), t.StatusLabel(), t.Producer, t.Epoch)
	if t.Version > 0 {
		fmt.Fprintf(&b, ", transaction version %d", t.Version)
	}
	fmt.Fprintf(&b, "\nCoordinator:  %s\n", number(t.Coordinator))
	if t.Began > 0 {
		fmt.Fprintf(&b, "Began:        %s", time.UnixMilli(t.Began).UTC().Format("2006-01-02 15:04:05 UTC"))
		if !t.IsFinished() {
			fmt.Fprintf(&b, ", %s ago", txns.MillisOrDash(t.AgeMs))
		}
		// Only partition leaders know this transaction, and a restarted leader measures its age from the restart.
		if t.Coordinator < 0 {
			b.WriteString(", or earlier")
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "Timeout:      %s\n", txns.MillisOrDash(int64(t.TimeoutMs)))
	return b.String()
}

func tableOf(t *txns.Transaction) string {
	if len(t.Partitions) == 0 {
		return ""
	}
	var grid [][]any
	for _, p := range t.Partitions {
		grid = append(grid, []any{p.Topic, p.Partition, number(p.Leader), number(p.First), t.Note(p)})
	}
	return "\n" + command.GridText([]any{"TOPIC", "PARTITION", "LEADER", "FIRST-OFFSET", "NOTE"}, grid) + t.Ambiguity()
}
