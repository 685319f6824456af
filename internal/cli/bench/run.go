package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/platform/clock"
)

// A terminal has one line, which is drawn again and again. A log gets a new one now and then.
const (
	drawEvery = 250 * time.Millisecond
	logEvery  = 10 * time.Second
)

// run measures between the topic's creation and its removal. The first Ctrl-C ends the load, the second the wait for answers.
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
		defer func() { err = a.first(err, t.leave(ctx)) }()
	}
	if err := t.await(running); err != nil {
		return connect.Explain(c.Brokers, err)
	}
	meaning := meaningOf(t.settings(running), a.plan.acks, t.replicas)
	l, err := startLoad(ctx, a.plan, a.Streams.Clock, c.Options(), t)
	if err != nil {
		return err
	}
	a.Talk("writing to %s on %s: %s of warm-up, then %s", command.Clean(t.name), a.Target, a.plan.warmUp, a.plan.duration)
	a.watch(running, l.tally)
	interrupted := running.Err() != nil
	if interrupted {
		a.Talk("interrupted; waiting for the last answers. Ctrl-C again does not wait")
	}
	done()
	ending, done := a.Interruptible(ctx)
	defer done()
	slow := a.Streams.Clock.AfterFunc(connect.Patience, func() { a.Talk("waiting for the last answers, for up to %s", a.plan.wait) })
	l.stop(ending)
	slow.Stop()
	if err := l.tally.refusal(); err != nil {
		return explainRefusal(err)
	}
	r := result{Load: describe(a.plan, t), Meaning: meaning, Interrupted: interrupted, figures: l.tally.figures()}
	if ending.Err() != nil { // these say nothing about the cluster
		r.Failed, r.Abandoned, r.Unanswered = r.Failed-r.Unanswered, r.Unanswered, 0
	}
	return a.report(r)
}

// first is the error that sets the status. The other one is not kept secret.
func (a *app) first(err, later error) error {
	if err != nil && later != nil {
		command.Report(a.Streams, later)
	}
	return command.CmpOr(err, later)
}

func explainRefusal(err error) error {
	err = fmt.Errorf("the cluster refuses the first records: %w", err)
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		return command.WithFix(err, "Lower --record-size or --batch-size, or raise the topic's limit with --set max.message.bytes=BYTES.")
	}
	return command.WithFix(err, "bench needs the right to write to its topic, which must take records without a key. "+
		"For a cluster without idempotent producers, add --no-idempotence.")
}

// watch shows the progress until the time is over, Ctrl-C comes, or the cluster refuses the load.
func (a *app) watch(ctx context.Context, t *tally) {
	show, every := func(text string) { a.Talk("%s", text) }, logEvery
	if a.Streams.ErrTTY {
		show, every = a.draw, drawEvery
		defer a.draw("")
	}
	end := a.plan.warmUp + a.plan.duration
	for clock.Wait(ctx, a.Streams.Clock, min(every, end-t.now()), t.refused) && t.now() < end && t.refusal() == nil {
		step, now, c := "measuring", t.now(), t.counts()
		if now < a.plan.warmUp {
			step = "warming up"
		}
		show(fmt.Sprintf("%s of %s, %s: acknowledged %d, failed %d", now.Truncate(time.Second), end, step, c.acked, c.failed))
	}
}

// draw replaces the last line of the terminal. It switches wrapping off meanwhile: a long text would scroll.
func (a *app) draw(text string) {
	fmt.Fprintf(command.Verbatim(a.Streams.Err), "\r\x1b[K\x1b[?7l%s\x1b[?7h", text)
}
