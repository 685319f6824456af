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
)

// transactionOptions are the flags of produce --transaction.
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

// transaction is the one that a run of produce writes. It is a hook of the client.
type transaction struct {
	id      string
	timeout time.Duration
	doomed  chan struct{} // capacity 1: a record was not acknowledged, so nothing more need be read
	ends    atomic.Int32  // EndTxn requests that were sent
}

// newTransaction checks the flags. The transaction is nil where none is wanted.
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
	case o.transaction.timeout < time.Millisecond || o.transaction.timeout > timeoutMost:
		return nil, failure.Usagef("--transaction-timeout %s: expected a duration such as 5m", o.transaction.timeout)
	case changed("transactional-id") && o.transaction.id == "":
		return nil, failure.Usagef("--transactional-id is empty")
	}
	t := &transaction{id: o.transaction.id, timeout: o.transaction.timeout, doomed: make(chan struct{}, 1)}
	if t.id == "" {
		t.id = fmt.Sprintf("holdfast-produce-%016x", env.NewReal().Rand.Uint64())
	}
	return t, nil
}

// timeoutMost is what the protocol has room for.
const timeoutMost = (1<<31 - 1) * time.Millisecond

func (t *transaction) options() []kgo.Opt {
	if t == nil {
		return nil
	}
	return []kgo.Opt{kgo.TransactionalID(t.id), kgo.TransactionTimeout(t.timeout), kgo.WithHooks(t)}
}

// OnBrokerE2E is called by the client when a request has been answered, or has failed.
func (t *transaction) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.EndTxn.Int16() {
		t.ends.Add(1)
	}
}

// doom says that the transaction cannot commit any more.
func (t *transaction) doom() {
	if t == nil {
		return
	}
	clock.Signal(t.doomed)
}

// whenDoomed is never ready without a transaction.
func (t *transaction) whenDoomed() <-chan struct{} {
	if t == nil {
		return nil
	}
	return t.doomed
}

// begin asks for the producer id first, so that a refusal comes before any input is read.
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
	case errors.Is(err, kerr.UnsupportedVersion):
		return failure.WithFix(err, "After an upgrade, transactions begin to work with `holdfast cluster upgrade`.")
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return failure.WithFix(err, "The user needs the right Write on this id: see `holdfast acl grant --help`, and --transactional-id.\n"+
			"Brokers of a version without transactions give the same answer: `holdfast upgrade-check` shows their version.")
	}
	return err
}

// whyFenced replaces Kafka's descriptions of two error codes, which know of one cause each. The producer cannot tell which it was.
func whyFenced(text string) string {
	const why = "the transaction was aborted: it took longer than --transaction-timeout, somebody ran `holdfast txn abort`, " +
		"or another producer began with its --transactional-id"
	return strings.NewReplacer(kerr.ProducerFenced.Description, why, kerr.InvalidProducerEpoch.Description, why).Replace(text)
}

// finishTransaction commits if every record of the input was acknowledged, and aborts otherwise.
func (p *producing) finishTransaction(ctx context.Context, end ending, began time.Time) error {
	p.stop()
	defer func() { go p.cl.Close() }() // it waits for requests under way, and nobody waits for it
	counts, pending, _ := p.snapshot()
	sent := counts[produce.Acknowledged] + counts[produce.Refused] + counts[produce.UnknownFate] + int64(pending)
	p.mu.Lock()
	p.finished = true
	faults, doubt := p.faults, p.doubt
	p.mu.Unlock()
	for _, f := range faults {
		p.app.Talk("refused: %s", whyFenced(f))
	}
	p.app.adviseOn(faults)
	if doubt != "" {
		p.app.Talk("not acknowledged: %s", whyFenced(doubt))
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

// signalDelay is how long a signal may take to come through. Ctrl-C also ends the program that feeds this one,
// and the end of its output must not be taken for the end of the input.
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

// errLeft ends a wait that a signal or the time has ended.
var errLeft = errors.New("no answer")

// await runs a call of the client until a signal comes, and for at most so long; 0 is without limit.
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
	slow := p.clock.NewTimer(ops.Patience)
	defer slow.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-slow.C():
			p.app.Talk("waiting for the %s: %s", what, p.waits.why())
		case <-p.app.Streams.Interrupts():
			return errLeft
		case <-late:
			return errLeft
		}
	}
}

// notCommitted are the answers to a first EndTxn which say that the commit was not decided. To a repeated
// one they prove nothing: the first may have committed, before another producer took the id.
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
		if records > 0 && p.await(ctx, "markers", markersMax, p.untilVisible) != nil {
			p.app.Talk("committed; readers get the records when the markers are written: `%s`",
				shell.Program(p.app.Called(), "txn describe", p.txn.id))
		}
		p.app.Talk("acknowledged=%d failed=0 unknown=0", records)
		return nil
	case isRefusal && p.txn.ends.Load() <= 1:
		p.app.Talk("the commit was refused: %s", whyFenced(err.Error()))
		return p.abort(ctx, records, began, command.ExitFailed)
	}
	p.app.Talk("the commit is not confirmed (%v): either all records count or none, and `%s` says which", err,
		shell.Program(p.app.Called(), "txn describe", p.txn.id))
	p.app.Talk("acknowledged=0 failed=0 unknown=%d", records)
	return command.Exit(command.ExitUnknown)
}

// markersMax is how long a run that has committed waits for the markers.
const markersMax = 5 * time.Second

// untilVisible returns when the markers are written. The commit is answered before that, and the next command of a
// script would not find the records.
func (p *producing) untilVisible(ctx context.Context) error {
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

// abort only saves readers the wait for the timeout: a transaction that nobody commits is aborted anyway.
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
			p.app.Talk("the transaction took longer than %s; --transaction-timeout gives it more time", p.txn.timeout)
		case errors.Is(err, kerr.ProducerFenced), errors.Is(err, kerr.InvalidProducerEpoch): // it is aborted already
		case err != nil:
			p.app.Talk("the abort is not confirmed (%v): readers may wait until the broker aborts it, after %s", err, p.txn.timeout)
		}
	}
	p.app.Talk("nothing was committed")
	p.app.Talk("acknowledged=0 failed=%d unknown=0", records)
	return command.Exit(code)
}
