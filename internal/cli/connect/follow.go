package connect

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
)

const (
	// Endless is the limit of what only Ctrl-C ends.
	Endless time.Duration = math.MaxInt64
	// followPauseMax is the longest pause between two looks. Each may have the controller ask all brokers.
	followPauseMax = 2 * time.Second
	// figuresEvery is how often figures are told while nothing else changes.
	figuresEvery = 5 * time.Second
)

// Progress is what one look at work in the cluster has found.
type Progress struct {
	Waits   string // why it is not done; empty: it is
	Figures string // what changes all the time, such as the bytes that are left
	// Pause is the least time until the next look, where one is costly for the cluster.
	Pause time.Duration
}

// String is one line.
func (p Progress) String() string {
	if p.Figures == "" {
		return display.Clean(p.Waits)
	}
	return display.Clean(p.Waits + " (" + p.Figures + ")")
}

// UnfinishedError says that Follow has stopped looking. The cluster may go on.
type UnfinishedError struct {
	Last        Progress
	Limit       time.Duration
	Interrupted bool
}

// Error implements error.
func (e *UnfinishedError) Error() string {
	if e.Interrupted {
		return "interrupted: " + e.Last.String()
	}
	return fmt.Sprintf("not finished after %s: %s", e.Limit, e.Last)
}

// IfUnfinished adds what to do to an UnfinishedError, and leaves other errors as they are.
func IfUnfinished(err error, fix string) error {
	if _, is := errors.AsType[*UnfinishedError](err); is {
		return failure.WithFix(err, "%s", fix)
	}
	return err
}

// Follow looks at least once, and until something is done, and tells the progress. A look that fails is repeated, as during
// an election, unless its error is a command.Failure or the lack of a right.
func Follow(ctx context.Context, a *App, limit time.Duration, look func(context.Context) (Progress, error)) error {
	if a.Silence != nil { // it says itself what is waited for
		a.Silence.Stop()
	}
	now := a.Streams.Clock
	began, last := now.Now(), Progress{Waits: "the cluster has not answered yet"}
	said, saidAt := Progress{}, began
	for pause := ops.HealthEvery; ; pause = min(pause+ops.HealthEvery/2, followPauseMax) {
		one, cancel := context.WithTimeout(ctx, watchAnswerMax)
		p, err := look(one)
		cancel()
		_, isFinal := errors.AsType[*failure.Failure](err)
		switch {
		case isFinal, errors.Is(err, kerr.ClusterAuthorizationFailed), err == nil && p.Waits == "":
			return err
		case err == nil:
			last = p
		case ctx.Err() == nil:
			last = Progress{Waits: "the cluster does not answer: " + err.Error()}
		}
		if ctx.Err() == nil && now.Since(began) < limit {
			if last.Waits != said.Waits || last != said && now.Since(saidAt) >= figuresEvery {
				a.Talk("waiting: %s", last)
				said, saidAt = last, now.Now()
			}
			if clock.Wait(ctx, now, max(pause, last.Pause), nil) {
				continue
			}
		}
		return &UnfinishedError{Last: last, Limit: limit, Interrupted: errors.Is(ctx.Err(), context.Canceled)}
	}
}

// Insist is Follow for a question that needs only an answer.
func Insist(ctx context.Context, a *App, limit time.Duration, ask func(context.Context) error) error {
	return Follow(ctx, a, limit, func(ctx context.Context) (Progress, error) { return Progress{}, ask(ctx) })
}
