package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/benchload"
)

// These are the intervals between progress updates. On a terminal one line is redrawn often; in a log a new line is
// added less often.
const (
	drawEvery = 250 * time.Millisecond
	logEvery  = 10 * time.Second
)

// run creates the topic, unless --existing-topic names one, and runs the benchmark. It then deletes a topic that it
// created, unless --keep is set. The first Ctrl-C stops the load, and the second stops waiting for outstanding
// acknowledgements.
func (a *app) run(ctx context.Context) (err error) {
	running, done := a.Interruptible(ctx)
	defer done()
	adm, c, err := a.Admin(running)
	if err != nil {
		return err
	}
	defer adm.Close()
	t := &topic{app: a, adm: adm, name: a.topic.Existing}
	if a.topic.Existing == "" {
		if err := t.create(running); err != nil {
			return connect.Explain(c.Brokers, err)
		}
		defer func() { err = a.primaryError(err, t.cleanUp(ctx)) }()
	}
	if err := t.awaitLeaders(running); err != nil {
		return connect.Explain(c.Brokers, err)
	}
	meaning := benchload.AckGuaranteeOf(t.settings(running), a.plan.Acks, t.replicas)
	l, err := benchload.StartLoad(ctx, a.plan, a.Streams.Clock, c.Options(), benchload.Topic{Name: t.name, Ends: t.ends})
	if err != nil {
		return err
	}
	a.Talk("writing to %s on %s: %s of warm-up, then %s", display.Clean(t.name), a.Target, a.plan.WarmUp, a.plan.Duration)
	a.watch(running, l.Tally)
	interrupted := running.Err() != nil
	if interrupted {
		a.Talk("interrupted; waiting for the last answers. Ctrl-C again does not wait")
	}
	done()
	ending, done := a.Interruptible(ctx)
	defer done()
	slow := a.Streams.Clock.AfterFunc(ops.WaitNoticeDelay, func() { a.Talk("waiting for the last answers, for up to %s", a.plan.Wait) })
	l.Stop(ending)
	slow.Stop()
	if err := l.Tally.Refusal(); err != nil {
		return explainRefusal(err)
	}
	r := result{Load: describe(a.plan, t), Meaning: meaning, Interrupted: interrupted, Figures: l.Tally.Figures()}
	// Writes abandoned by the second Ctrl-C say nothing about the cluster, so they do not count as failed.
	if ending.Err() != nil {
		r.Failed, r.Abandoned, r.Unanswered = r.Failed-r.Unanswered, r.Unanswered, 0
	}
	return a.report(r)
}

// primaryError returns the error that decides the exit status: err if it is not nil, and otherwise `later`. If both
// are set, `later` is printed.
func (a *app) primaryError(err, later error) error {
	if err != nil && later != nil {
		command.Report(a.Streams, later)
	}
	return display.CmpOr(err, later)
}

func explainRefusal(err error) error {
	err = fmt.Errorf("the cluster refuses the first records: %w", err)
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		return failure.WithFix(err, "Lower --record-size or --batch-size, or raise the topic's limit with --set max.message.bytes=BYTES.")
	}
	return failure.WithFix(err, "bench needs permission to write to its topic, which must take records without a key. For a cluster "+
		"without idempotent producers, add --no-idempotence.")
}

// watch shows the progress until the run's duration has passed, the user presses Ctrl-C, or the cluster rejects the
// load.
func (a *app) watch(ctx context.Context, t *benchload.Tally) {
	show, every := func(text string) { a.Talk("%s", text) }, logEvery
	if a.Streams.ErrTTY {
		show, every = a.draw, drawEvery
		defer a.draw("")
	}
	end := a.plan.WarmUp + a.plan.Duration
	for clock.Wait(ctx, a.Streams.Clock, min(every, end-t.Now()), t.Refused) && t.Now() < end && t.Refusal() == nil {
		step, now, c := "measuring", t.Now(), t.Counts()
		if now < a.plan.WarmUp {
			step = "warming up"
		}
		show(fmt.Sprintf("%s of %s, %s: acknowledged %d, failed %d", now.Truncate(time.Second), end, step, c.Acked, c.Failed))
	}
}

// draw overwrites the last line of the terminal. It turns line wrapping off while writing, because a long text
// would otherwise scroll.
func (a *app) draw(text string) {
	fmt.Fprintf(command.Verbatim(a.Streams.Err), "\r\x1b[K\x1b[?7l%s\x1b[?7h", text)
}
