package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/produce"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// transactionOptions holds the flags of `produce --transaction`.
type transactionOptions struct {
	wanted  bool
	id      string
	timeout time.Duration
}

func (o *transactionOptions) addFlags(a *app, cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&o.wanted, "transaction", false, "write all of the input or none of it, in one transaction")
	f.StringVar(&o.id, "transactional-id", "", "with --transaction: its id (default holdfast-produce-RANDOM)")
	f.DurationVar(&o.timeout, "transaction-timeout", time.Minute, "with --transaction: the broker aborts it after this long")
	a.CompleteFlag(cmd, "transactional-id", cobra.NoFileCompletions)
}

// transaction is the single transaction that a run of `produce --transaction` writes. It is also a hook of the
// client, to count EndTxn requests.
type transaction struct {
	id      string
	timeout time.Duration
	// failed has capacity 1. It is signalled when a record was not acknowledged, so that no more input needs to be
	// read.
	failed      chan struct{}
	endTxnCount atomic.Int32 // the number of EndTxn requests sent
}

// newTransaction validates the transaction flags. It returns nil if --transaction is not set.
func newTransaction(cmd *cobra.Command, o produceOptions, acks string) (*transaction, error) {
	changed := cmd.Flags().Changed
	if !o.transaction.wanted {
		if changed("transactional-id") || changed("transaction-timeout") {
			return nil, failure.Usagef("--transactional-id and --transaction-timeout need --transaction")
		}
		return nil, nil
	}
	switch level, err := connect.ParseAcks(acks); {
	case o.unackedFile != "" || o.resume != "":
		return nil, failure.Usagef("--transaction leaves no part of the input to resume: leave out --unacked-file and --resume")
	case o.ackFormat != "":
		return nil, failure.Usagef("--ack-format would print records that may yet be aborted: it cannot be combined with --transaction")
	case err == nil && level != kgo.AllISRAcks():
		return nil, failure.Usagef("--transaction needs --acks all")
	case o.transaction.timeout < time.Millisecond || o.transaction.timeout > txnTimeoutMax:
		return nil, failure.Usagef("--transaction-timeout %s: expected a duration such as 5m", o.transaction.timeout)
	case changed("transactional-id") && o.transaction.id == "":
		return nil, failure.Usagef("--transactional-id is empty")
	}
	t := &transaction{id: o.transaction.id, timeout: o.transaction.timeout, failed: make(chan struct{}, 1)}
	if t.id == "" {
		t.id = fmt.Sprintf("holdfast-produce-%016x", env.NewReal().Rand.Uint64())
	}
	return t, nil
}

// txnTimeoutMax is the largest transaction timeout that the protocol's 32-bit field can hold.
const txnTimeoutMax = (1<<31 - 1) * time.Millisecond

func (t *transaction) options() []kgo.Opt {
	if t == nil {
		return nil
	}
	return []kgo.Opt{kgo.TransactionalID(t.id), kgo.TransactionTimeout(t.timeout), kgo.WithHooks(t)}
}

// OnBrokerE2E counts EndTxn requests. The client calls it whenever a request has completed or failed.
func (t *transaction) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.EndTxn.Int16() {
		t.endTxnCount.Add(1)
	}
}

// markFailed signals that the transaction cannot commit any more. t may be nil.
func (t *transaction) markFailed() {
	if t == nil {
		return
	}
	clock.Signal(t.failed)
}

// whenFailed returns a channel that receives when the transaction cannot commit any more. Without a transaction,
// the channel is nil.
func (t *transaction) whenFailed() <-chan struct{} {
	if t == nil {
		return nil
	}
	return t.failed
}

// begin starts the transaction. It requests the producer id first, so that a rejection is reported before any input
// is read.
func (t *transaction) begin(ctx context.Context, cl *kgo.Client) error {
	if t == nil {
		return nil
	}
	_, _, err := cl.ProducerID(ctx)
	if err == nil {
		err = cl.BeginTransaction()
	}
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	err = fmt.Errorf("begin transaction %s: %w", display.Clean(t.id), err)
	switch {
	case errors.Is(err, kerr.InvalidTransactionTimeout):
		return failure.WithFix(err, "--transaction-timeout %s is above the brokers' transaction.max.timeout.ms.", t.timeout)
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return failure.WithFix(err, "The user needs the Write permission on this id: see `holdfast acl grant --help`, and "+
			"--transactional-id.")
	}
	return err
}

// whyFenced replaces Kafka's descriptions of PRODUCER_FENCED and INVALID_PRODUCER_EPOCH in `text` with a list of
// all possible causes. Each description names only one, and the producer cannot tell which applies.
func whyFenced(text string) string {
	const why = "the transaction was aborted: it took longer than --transaction-timeout, somebody ran `holdfast txn abort`, " +
		"or another producer began with its --transactional-id"
	return strings.NewReplacer(kerr.ProducerFenced.Description, why, kerr.InvalidProducerEpoch.Description, why).Replace(text)
}

// finishTransaction commits the transaction if the whole input was read, every record was acknowledged and no
// signal arrived. Otherwise it aborts the transaction.
func (p *producing) finishTransaction(ctx context.Context, end ending, began time.Time) error {
	p.stop()
	defer func() { go p.cl.Close() }() // Close in the background, because Close waits for requests in flight.
	counts, pending, _ := p.snapshot()
	sent := counts[produce.Acknowledged] + counts[produce.Refused] + counts[produce.UnknownOutcome] + int64(pending)
	p.mu.Lock()
	p.finished = true
	faults, unacknowledged := p.faults, p.doubt
	p.mu.Unlock()
	for _, f := range faults {
		p.app.Talk("refused: %s", whyFenced(f))
	}
	p.app.adviseOn(faults)
	if unacknowledged != "" {
		p.app.Talk("not acknowledged: %s", whyFenced(unacknowledged))
	}
	whole := end.read == nil && !end.interrupted && !end.gaveUp && sent == counts[produce.Acknowledged]
	if whole && !p.isInterruptedSoon() {
		return p.commit(ctx, sent, began)
	}
	code := command.ExitFailed
	switch {
	case end.read != nil:
		code = max(code, command.Report(p.app.Streams, p.app.Needs.Explain(end.read)))
	case whole || end.interrupted:
		p.app.Talk("interrupted")
	case end.gaveUp:
		p.app.Talk("gave up after %s (--give-up-after): %s: %s", p.o.giveUpAfter, p.waits.where(), p.waits.why())
	}
	return p.abort(ctx, sent, began, code)
}

// signalDelay is how long the command waits for a signal before it commits. Ctrl-C also ends the program that feeds
// stdin, and the resulting EOF must not be taken for the end of a complete input.
const signalDelay = 100 * time.Millisecond

func (p *producing) isInterruptedSoon() bool {
	t := p.clock.NewTimer(signalDelay)
	defer t.Stop()
	select {
	case <-p.app.Streams.Interrupts():
		return true
	case <-t.C():
		return len(p.app.Streams.Interrupts()) > 0
	}
}

// errStoppedWaiting means that a signal or a time limit ended the wait for a response.
var errStoppedWaiting = errors.New("no answer")

// await runs `call` and waits for its result, until a signal arrives or the time `most` has passed. A `most` of 0
// means no limit.
func (p *producing) await(ctx context.Context, what string, most time.Duration, call func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- call(ctx) }()
	var late <-chan time.Time
	if most > 0 {
		t := p.clock.NewTimer(most)
		defer t.Stop()
		late = t.C()
	}
	slow := p.clock.NewTimer(ops.WaitNoticeDelay)
	defer slow.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-slow.C():
			p.app.Talk("waiting for the %s: %s", what, p.waits.why())
		case <-p.app.Streams.Interrupts():
			return errStoppedWaiting
		case <-late:
			return errStoppedWaiting
		}
	}
}

// notCommitted lists the errors that prove, in response to the first EndTxn, that the transaction did not commit.
// After a retry they prove nothing: the first request may have committed before another producer took over the
// transactional id.
var notCommitted = []error{kerr.OperationNotAttempted, kerr.TransactionAbortable, kerr.InvalidTxnState, kerr.ProducerFenced,
	kerr.InvalidProducerEpoch, kerr.InvalidProducerIDMapping, kerr.TransactionalIDAuthorizationFailed}

func (p *producing) commit(ctx context.Context, records int64, began time.Time) error {
	most := time.Duration(0)
	if p.o.giveUpAfter > 0 {
		most = max(p.o.giveUpAfter-p.clock.Since(began), lastWait)
	}
	err := p.await(ctx, "commit", most, func(ctx context.Context) error { return p.cl.EndTransaction(ctx, kgo.TryCommit) })
	isRefusal := slices.ContainsFunc(notCommitted, func(e error) bool { return errors.Is(err, e) })
	switch {
	case err == nil:
		if records > 0 && p.await(ctx, "markers", markersTimeout, p.awaitMarkers) != nil {
			p.app.Talk("committed; readers get the records when the markers are written: `%s`",
				shell.Program(p.app.Called(), "txn describe", p.txn.id))
		}
		p.sayTombstones()
		p.app.Talk("acknowledged=%d failed=0 unknown=0", records)
		return nil
	case isRefusal && p.txn.endTxnCount.Load() <= 1:
		p.app.Talk("the commit was refused: %s", whyFenced(err.Error()))
		return p.abort(ctx, records, began, command.ExitFailed)
	}
	p.app.Talk("the commit is not confirmed (%v): either all records count or none, and `%s` says which", err,
		shell.Program(p.app.Called(), "txn describe", p.txn.id))
	p.app.Talk("acknowledged=0 failed=0 unknown=%d", records)
	return command.Exit(command.ExitUnknown)
}

// markersTimeout is how long the command waits for the transaction markers after a successful commit.
const markersTimeout = 5 * time.Second

// awaitMarkers waits until the transaction's commit markers are written. EndTxn returns before that, so a script's
// next command might not see the records yet.
func (p *producing) awaitMarkers(ctx context.Context) error {
	for pause := time.Millisecond; ; pause = min(2*pause, tick) {
		described, err := kadm.NewClient(p.cl).DescribeTransactions(ctx, p.txn.id)
		t := described[p.txn.id]
		if err = display.CmpOr(err, t.Err); err != nil || t.State != "PrepareCommit" {
			return err
		}
		if !clock.Wait(ctx, p.clock, pause, nil) {
			return ctx.Err()
		}
	}
}

// abort aborts the transaction and returns the exit status `code`. The abort is best effort: it only spares
// consumers the wait for the transaction timeout, at which the broker aborts anyway.
func (p *producing) abort(ctx context.Context, records int64, began time.Time, code int) error {
	if records > 0 {
		err := p.await(ctx, "abort", lastWait, func(ctx context.Context) error {
			if err := p.cl.AbortBufferedRecords(ctx); err != nil {
				return err
			}
			return p.cl.EndTransaction(ctx, kgo.TryAbort)
		})
		switch {
		case p.clock.Since(began) >= p.txn.timeout:
			p.app.Talk("the transaction took longer than %s; --transaction-timeout gives it more time", units.Duration(p.txn.timeout))
		// The coordinator has already aborted the transaction.
		case errors.Is(err, kerr.ProducerFenced), errors.Is(err, kerr.InvalidProducerEpoch):
		case err != nil:
			p.app.Talk("the abort is not confirmed (%v): readers may wait until the broker aborts it, after %s", err, p.txn.timeout)
		}
	}
	p.app.Talk("nothing was committed")
	p.app.Talk("acknowledged=0 failed=%d unknown=0", records)
	return command.Exit(code)
}
