package transactions

import (
	"cmp"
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
	"holdfast/internal/platform/shell"
)

const listLong = `List the transactions that are unfinished, the oldest first. Readers of committed records wait
at the first record of each.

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
		Args: command.Words(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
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
	_ = cmd.RegisterFlagCompletionFunc("topic", a.CompleteTopics) // the flag exists
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (a *app) list(ctx context.Context, adm *kadm.Client, all bool, topics []string) error {
	f, err := Look(ctx, a.App, adm, Question{Idle: all})
	if err != nil {
		return err
	}
	f.List = slices.DeleteFunc(f.List, func(t *Transaction) bool { return len(topics) > 0 && !t.HasJoined(topics...) })
	return a.print(f, func(wide bool) error {
		header := []any{"TRANSACTIONAL-ID", "STATE", "AGE", "TIMEOUT", "PARTITIONS"}
		if wide {
			header = append(header, "PRODUCER", "EPOCH", "COORDINATOR")
		}
		var grid [][]any
		for _, t := range f.List {
			row := []any{t.Name(), t.Standing(), Spell(t.AgeMs), Spell(int64(t.TimeoutMs)), t.Where(),
				t.Producer, t.Epoch, number(t.Coordinator)}
			grid = append(grid, row[:len(header)])
		}
		return a.Grid(header, grid)
	})
}

// print prints findings, and then what they lack.
func (a *app) print(f *Findings, text func(wide bool) error) error {
	rows := make([]any, len(f.List))
	for i, t := range f.List {
		rows[i] = t
	}
	if err := a.Print(command.Listing{Value: append([]*Transaction{}, f.List...), Rows: rows, Text: text}); err != nil {
		return err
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

// Standing is its state, with what is unusual about it.
func (t *Transaction) Standing() string {
	text := t.State
	if t.Decision != "" && t.Coordinator >= 0 {
		text += ", " + t.Decision + " is decided"
	}
	if t.Stuck {
		text += ", stuck"
	}
	if t.Weak {
		text += ", weak"
	}
	return text
}

// Where names its first few partitions.
func (t *Transaction) Where() string {
	const shown = 3
	var names []string
	for _, p := range t.Partitions[:min(shown, len(t.Partitions))] {
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
	}
	if more := len(t.Partitions) - shown; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return command.Dash(strings.Join(names, " "))
}

// Spell is a time in milliseconds for people; a negative one is a dash.
func Spell(ms int64) string {
	if ms < 0 {
		return "-"
	}
	d := time.Duration(ms) * time.Millisecond
	if d < time.Second {
		return d.String()
	}
	return d.Round(time.Second).String()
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
	var c choice
	cmd := &cobra.Command{Use: "describe ID", Aliases: []string{"desc", "info"}, Short: "Show a transaction, and what it waits for",
		Long: describeLong, Example: "  holdfast txn describe billing-1\n  holdfast txn describe --producer-id 1007 -O json",
		RunE: command.Run(func(cmd *cobra.Command, _ []string) error {
			return a.Ask(cmd, func(ctx context.Context, adm *kadm.Client) error {
				f, err := a.find(ctx, adm, c)
				if err != nil {
					return err
				}
				return a.print(f, func(bool) error { return a.printEach(f.List) })
			})
		})}
	a.choose(cmd, &c)
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

const rightsNeeded = "To see a transaction, a login needs Describe on its id; to end one, also Describe and Alter on the cluster."

// find fails unless it finds a transaction.
func (a *app) find(ctx context.Context, adm *kadm.Client, c choice) (*Findings, error) {
	f, err := surveyOf(ctx, a.App, adm, c)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", c, err)
	case len(f.List) > 0:
		return f, nil
	case f.denied:
		return nil, command.WithFix(fmt.Errorf("%s cannot be looked for: %s", c, strings.Join(f.Missing, "; ")), rightsNeeded)
	case len(f.Missing) > 0:
		return nil, &command.Failure{Code: command.ExitUnknown, Fix: "`holdfast cluster health` says what is wrong.",
			Err: fmt.Errorf("no %s was found, but %s", c, strings.Join(f.Missing, "; "))}
	}
	return nil, fmt.Errorf("%s: %w", c, kerr.TransactionalIDNotFound)
}

func (a *app) printEach(list []*Transaction) error {
	for i, t := range list {
		text := t.head() + t.table() + "\n" + t.Advice(len(list) > 1) + "\n"
		if i > 0 {
			text = "\n" + text
		}
		if _, err := io.WriteString(a.Streams.Out, text); err != nil {
			return err
		}
	}
	return nil
}

func (t *Transaction) head() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Transaction:  %s\nState:        %s\nProducer:     %d, epoch %d", t.Name(), t.Standing(), t.Producer, t.Epoch)
	if t.Version > 0 {
		fmt.Fprintf(&b, ", transaction version %d", t.Version)
	}
	fmt.Fprintf(&b, "\nCoordinator:  %s\n", number(t.Coordinator))
	if t.Began > 0 {
		fmt.Fprintf(&b, "Began:        %s", time.UnixMilli(t.Began).UTC().Format("2006-01-02 15:04:05 UTC"))
		if !t.IsFinished() {
			fmt.Fprintf(&b, ", %s ago", Spell(t.AgeMs))
		}
		if t.Coordinator < 0 { // a leader that has restarted counts from its start
			b.WriteString(", or earlier")
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "Timeout:      %s\n", Spell(int64(t.TimeoutMs)))
	return b.String()
}

func (t *Transaction) table() string {
	if len(t.Partitions) == 0 {
		return ""
	}
	var grid [][]any
	for _, p := range t.Partitions {
		grid = append(grid, []any{p.Topic, p.Partition, number(p.Leader), number(p.First), t.Note(p)})
	}
	return "\n" + command.GridText([]any{"TOPIC", "PARTITION", "LEADER", "FIRST-OFFSET", "NOTE"}, grid) + t.Ambiguity()
}

// Note says what is unusual about one of its partitions.
func (t *Transaction) Note(p *Partition) string {
	var notes []string
	if t.State == statePrepareCommit || t.State == statePrepareAbort {
		notes = append(notes, "marker outstanding: "+cmp.Or(p.Marker, "under way"))
	}
	if p.Doubt != "" {
		notes = append(notes, "in doubt: "+p.Doubt)
	}
	if p.Cut {
		notes = append(notes, "lost records since it joined: the transaction cannot commit")
	}
	if p.Weak {
		notes = append(notes, "weak: durability=page-cache")
	}
	return strings.Join(notes, "; ")
}

// Ambiguity warns where nobody can tell which transaction is open.
func (t *Transaction) Ambiguity() string {
	var places strings.Builder
	for _, p := range t.Partitions {
		if p.Ambiguous {
			fmt.Fprintf(&places, "  %s-%d from offset %d\n", p.Topic, p.Partition, p.First)
		}
	}
	if places.Len() == 0 {
		return ""
	}
	other := "a later transaction than the coordinator's, which began at the time above"
	if t.Coordinator < 0 {
		other = "any transaction of this producer epoch, unless the producer uses version 2"
	}
	return "\nWarning: in version 1 the transactions of a producer epoch look alike. What is open in\n" + places.String() +
		"may be " + other + ".\nA commit makes these records visible. Only the producer's own log, or the records themselves, " +
		"prove their result.\n"
}

// named is a command about it. exactly tells it from others of its id.
func (t *Transaction) named(words string, exactly bool) shell.Command {
	if exactly || t.ID == "" || !shell.CanPass(t.ID) {
		return shell.Holdfast(words).With("--producer-id", t.Producer, "--producer-epoch", t.Epoch)
	}
	return shell.Holdfast(words, t.ID)
}

// Advice says what ends it. several: its id has others, from which a command must tell it.
func (t *Transaction) Advice(several bool) string {
	if t.behind {
		return "It is not the transaction that its coordinator is in doubt about, and may have another result.\n" +
			"Resolve that one first, which leaves this one open. Then describe this one again."
	}
	switch t.State {
	case stateOngoing:
		return fmt.Sprintf("Its producer ends it, or its timeout. `%s` ends it now.", t.named("txn abort", several))
	case statePrepareCommit, statePrepareAbort:
		return "It is decided, and nobody can change that. It ends by itself when these partitions take writes."
	case stateInDoubt:
		resolve := t.named("txn resolve", several)
		if t.Decision != "" {
			return t.adviceOfDecided(resolve)
		}
		proof := "from its log or from\nthe records"
		if t.Version >= 2 {
			proof = "or whether its other\npartitions have a commit marker"
		}
		return fmt.Sprintf("It is in doubt: %s.\nNo timeout ends it. Find out whether its producer was told that it committed, "+
			"%s. Then run one of:\n  %s\n  %s", command.Clean(t.Doubt), proof, resolve.With("--commit"), resolve.With("--abort"))
	case stateUnknown:
		return "No coordinator has named it. One may be down (`holdfast cluster health`), or this login may not describe its id.\n" +
			"If all are up and none knows it, it is in doubt seconds after a recovery of theirs, or else in about a minute."
	}
	return "Nothing of this id is open at its coordinator."
}

// adviceOfDecided is for one in doubt whose coordinator has a decision.
func (t *Transaction) adviceOfDecided(resolve shell.Command) string {
	return fmt.Sprintf("It is in doubt: %s.\nThe last stored decision of this producer is to %s. This carries it out:\n  %s\n"+
		"If the records show that a partition has another transaction open, end that one first:\n"+
		"  %s --other TOPIC-PARTITION, with --commit or --abort",
		command.Clean(t.Doubt), t.Decision, resolve.With("--"+t.Decision), resolve)
}
