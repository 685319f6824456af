package transactions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/coordinator/txnmarker"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/txns"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/wire"
)

// endOptions holds the arguments and flags of `txn abort` and `txn resolve`.
type endOptions struct {
	txns.Selector
	resolve       bool // resolve is true for `txn resolve`, which ends a transaction that is in doubt.
	commit, abort bool // commit and abort are the outcome that the operator chose for `txn resolve`.
	yes, dryRun   bool
	force         bool // force proceeds although a partition has the opposite marker, or may have had it.
	// other names the partitions in which the open transaction is not the one that the coordinator knows.
	other []string
}

const abortLong = `The transaction ends as if it had timed out. Readers of committed records never see what it wrote,
and go on. Its producer has to initialise again or restart.

A program that has counted on the commit loses these records: Flink does, between a checkpoint and
its commit. The coordinator refuses once a commit is decided, and names the markers that are
outstanding. The command needs permission to alter the cluster.`

func (a *app) abortCommand() *cobra.Command {
	var o endOptions
	return a.endCommand(&cobra.Command{Use: "abort ID", Short: "Abort an open transaction, and fence its producer", Long: abortLong,
		Example: "  holdfast txn abort billing-1 --dry-run\n  holdfast txn abort billing-1 --yes"}, &o)
}

const resolveLong = `A transaction is in doubt after records were lost ("topic recover", "cluster recover"), when no log
says any more whether it was committed. It holds readers back until you decide.

--commit makes its surviving records visible: choose it if its producer was told that it committed,
or, in version 2 only, if another of its partitions has the commit marker. --abort hides them for good.
The wrong choice leaves a transaction half committed. The command needs permission to alter the
cluster.

A choice that contradicts a stored decision is refused. So is, in version 2, one that contradicts a
marker in a partition that its coordinator lists, and any unproven one unless the transaction is open
in all those partitions: a marker may have been deleted. In version 1, a partition may have another
transaction of the same producer open than the decided one: --other ends it in that partition alone.`

func (a *app) resolveCommand() *cobra.Command {
	o := endOptions{resolve: true}
	cmd := a.endCommand(&cobra.Command{Use: "resolve ID --commit|--abort", Short: "Commit or abort a transaction that is in doubt",
		Long:    resolveLong,
		Example: "  holdfast txn resolve billing-1 --commit --dry-run\n  holdfast txn resolve --producer-id 1007 --abort --yes"}, &o)
	cmd.Flags().BoolVar(&o.commit, "commit", false, "readers get its records")
	cmd.Flags().BoolVar(&o.abort, "abort", false, "readers never get its records")
	cmd.Flags().BoolVar(&o.force, "force", false, "although a partition has the opposite marker, or may have had it")
	cmd.Flags().StringSliceVar(&o.other, "other", nil,
		"end only what is open in these partitions, such as orders-0: it is another transaction")
	return cmd
}

func (a *app) endCommand(cmd *cobra.Command, o *endOptions) *cobra.Command {
	cmd.RunE = command.Run(func(cmd *cobra.Command, _ []string) error {
		if o.resolve && o.commit == o.abort {
			return failure.Usagef("say how it ends: either --commit or --abort")
		}
		return a.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return a.end(ctx, adm, *o) })
	})
	a.addSelectorFlags(cmd, &o.Selector)
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be ended, but change nothing")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

// endResult is the output of `txn abort` and `txn resolve`.
type endResult struct {
	*txns.Transaction
	Result  string `json:"result"`  // Result is "would-abort", "would-commit", "aborted" or "committed".
	Cluster string `json:"cluster"` // Cluster is the profile name and the address of the cluster.
}

func (a *app) end(ctx context.Context, adm *kadm.Client, o endOptions) error {
	t, err := a.selectTransaction(ctx, adm, o)
	if err != nil {
		return err
	}
	verb, done, effect := "abort", "aborted", "would never get what it wrote"
	if o.commit {
		verb, done, effect = "commit", "committed", "would get what is left of it"
	}
	if t.Coordinator >= 0 && t.Decision != "" && t.Decision != verb {
		return failure.WithFix(fmt.Errorf("transaction %s cannot be %s, because its %s is decided", t.Name(), done, t.Decision),
			"%s", t.Advice(false))
	}
	t.FindMarkers(ctx, a.Client)
	if err := t.CheckMarkers(o.commit); err != nil && !o.force {
		return err
	}
	a.Talk("%s", headOf(t)+tableOf(t))
	if !o.commit {
		a.Talk("%s", txns.AbortLoss)
	}
	if o.dryRun {
		return a.printEnded(endResult{t, "would-" + verb, a.Target})
	}
	question := fmt.Sprintf("The %s of %s on %s cannot be undone: readers of committed records %s.", verb, t.Name(), a.Target, effect)
	if err := a.Confirm(o.yes, question); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	// Look the transaction up again after the prompt. The producer may have begun a new transaction meanwhile,
	// which has the same producer epoch in transaction version 1.
	if !o.yes {
		again, err := a.selectTransaction(ctx, adm, o)
		if err != nil {
			return err
		}
		if again.Producer != t.Producer || again.Epoch != t.Epoch || (again.Coordinator < 0) != (t.Coordinator < 0) ||
			t.Coordinator >= 0 && again.Began != t.Began {
			return fmt.Errorf("that transaction has ended meanwhile, and its producer has begun another: nothing was changed")
		}
	}
	if err := a.writeDecision(ctx, t, o); err != nil {
		return fmt.Errorf("%s %s: %w", verb, o.Selector, err)
	}
	// With --other there is nothing to wait for: the leaders have confirmed their markers, and the other partitions
	// stay open.
	if len(o.other) == 0 {
		a.awaitMarkers(ctx, adm, t)
	}
	return a.printEnded(endResult{t, done, a.Target})
}

func (a *app) printEnded(e endResult) error {
	return a.Print(command.Listing{Value: e, Text: func(bool) error {
		_, err := fmt.Fprintf(a.Streams.Out, "%s: %s on %s\n", e.Name(), e.Result, e.Cluster)
		return err
	}})
}

// selectTransaction returns the single transaction that the command line selects. It returns an error if there is
// no match or several, or if the transaction cannot be ended in the requested way.
func (a *app) selectTransaction(ctx context.Context, adm *kadm.Client, o endOptions) (*txns.Transaction, error) {
	f, err := a.find(ctx, adm, o.Selector)
	if err != nil {
		return nil, err
	}
	fits := slices.DeleteFunc(slices.Clone(f.List), func(t *txns.Transaction) bool {
		return t.Behind || o.resolve && (!t.IsInDoubt() || t.Damaged != nil) || !o.resolve && t.State != txns.StateOngoing
	})
	switch {
	case !f.IsHoldfast && len(f.Missing) == 0:
		return nil, fmt.Errorf("the brokers at %s are not Holdfast's: use their own tool to end a transaction", a.Target)
	case f.Denied:
		return nil, failure.WithFix(fmt.Errorf("nothing was changed, because %s", strings.Join(f.Missing, "; ")), permissionsHint)
	// If a broker has not replied, the transaction may be in doubt in more partitions than are known.
	case !f.IsHoldfast, o.resolve && len(f.Missing) > 0:
		return nil, failure.WithFix(fmt.Errorf("nothing was changed, because %s", strings.Join(f.Missing, "; ")),
			"`holdfast cluster health` says what is wrong. "+permissionsHint)
	case len(fits) > 1:
		return nil, failure.WithFix(fmt.Errorf("%d transactions fit", len(fits)), "`%s` shows each, with the command that ends it.",
			fits[0].CommandLine("txn describe", false))
	case len(fits) == 0:
		return nil, f.List[0].Refusal(o.resolve, len(f.List) > 1)
	case len(fits[0].Partitions) == 0:
		return nil, fmt.Errorf("%s has joined no partition that this login may describe", o.Selector)
	case len(o.other) > 0:
		return fits[0].OtherIn(o.other)
	}
	return fits[0], nil
}

// writeDecision sends the commit or abort to the transaction's coordinator first, and then to the leader of each
// partition in which the transaction is in doubt or that --other names.
func (a *app) writeDecision(ctx context.Context, t *txns.Transaction, o endOptions) error {
	commit, scope := o.commit, int32(-1)
	if len(o.other) > 0 {
		scope = txnmarker.PartitionOnly
	}
	if t.Coordinator >= 0 {
		joined := max(0, slices.IndexFunc(t.Partitions, func(p *txns.Partition) bool { return p.Joined }))
		if err := a.writeMarker(ctx, t.Coordinator, t.Marker(t.Partitions[joined], commit, txnmarker.CoordinatorOnly)); err != nil {
			return err
		}
	}
	for _, p := range t.Partitions {
		if p.Doubt == "" && len(o.other) == 0 {
			continue
		}
		err := a.writeMarker(ctx, p.Leader, t.Marker(p, commit, scope))
		if t.Coordinator >= 0 && errors.Is(err, kerr.InvalidTxnState) {
			continue // The coordinator's own marker arrived first.
		}
		if p.Ambiguous && len(o.other) == 0 && errors.Is(err, kerr.InvalidTxnState) {
			return failure.WithFix(fmt.Errorf("topic %s partition %d: %w", p.Topic, p.Partition, err),
				"If the records from offset %d on are of another transaction, add --other %s-%d.", p.First, p.Topic, p.Partition)
		}
		if err != nil {
			return failure.WithFix(fmt.Errorf("topic %s partition %d: %w", p.Topic, p.Partition, err),
				"Other partitions may have their markers: repeat the command with the same choice.")
		}
	}
	return nil
}

func (a *app) writeMarker(ctx context.Context, broker int32, m kmsg.WriteTxnMarkersRequestMarker) error {
	q := kmsg.NewPtrWriteTxnMarkersRequest()
	q.Markers = append(q.Markers, m)
	answer, err := q.RequestWith(ctx, a.Client.Broker(int(broker)))
	if err != nil {
		return fmt.Errorf("broker %d has not answered, and may have done it: %w", broker, err)
	}
	if len(answer.Markers) != 1 || len(answer.Markers[0].Topics) != 1 || len(answer.Markers[0].Topics[0].Partitions) != 1 {
		return fmt.Errorf("the answer of broker %d lacks the partition", broker)
	}
	code := kerr.TypedErrorForCode(answer.Markers[0].Topics[0].Partitions[0].ErrorCode)
	if code == nil {
		return nil
	}
	message := ""
	answer.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == wire.MessageTag {
			message = (&kbin.Reader{Src: value}).CompactString()
		}
	})
	return &markerError{code, display.Detailed(code, message)}
}

// markerError is an error code from a WriteTxnMarkers response, together with the broker's error message.
type markerError struct {
	code error
	text string
}

func (r *markerError) Error() string { return r.text }
func (r *markerError) Unwrap() error { return r.code }

// markerWaitTimeout is how long a command waits for the markers to be written after it has ended a transaction.
const markerWaitTimeout = 5 * time.Second

// awaitMarkers waits until all markers of the transaction are written, so that read_committed consumers can
// proceed. After markerWaitTimeout it prints that markers may be outstanding, and returns.
func (a *app) awaitMarkers(ctx context.Context, adm *kadm.Client, t *txns.Transaction) {
	if a.NoAnswerTimer != nil {
		a.NoAnswerTimer.Stop()
	}
	awaited := func(x *txns.Transaction) bool { return !x.IsFinished() && (x.Coordinator >= 0 || t.Coordinator < 0) }
	for began := a.Streams.Clock.Now(); ; {
		f, err := txns.SurveyOf(ctx, a.Conn, adm, txns.Selector{ID: t.ID, Producer: t.Producer, Epoch: t.Epoch})
		if err == nil && len(f.Missing) == 0 && !slices.ContainsFunc(f.List, awaited) {
			if slices.ContainsFunc(f.List, func(x *txns.Transaction) bool { return !x.IsFinished() }) {
				a.Talk("another transaction of this producer is still open: `%s` shows it", t.CommandLine("txn describe", false))
			}
			return
		}
		if a.Streams.Clock.Since(began) > markerWaitTimeout || !clock.Wait(ctx, a.Streams.Clock, ops.HealthEvery, nil) {
			a.Talk("it is decided, but some markers may be outstanding: `%s` shows them", t.CommandLine("txn describe", false))
			return
		}
	}
}
