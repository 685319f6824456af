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
	// NoTimeout is a time limit for Follow that never expires, so that only Ctrl-C ends the wait.
	NoTimeout time.Duration = math.MaxInt64
	// pollPauseMax is the longest default pause between two polls of Follow. The pause grows because each poll may
	// make the controller query all brokers.
	pollPauseMax = 2 * time.Second
	// figuresInterval is the minimum time between progress lines when only Progress.Figures has changed.
	figuresInterval = 5 * time.Second
)

// Progress is the result of one poll of a long-running operation in the cluster.
type Progress struct {
	Waits   string // Waits says what the operation is waiting for. It is empty when the operation is done.
	Figures string // Figures holds details that change constantly, such as the bytes that are left.
	// Pause is the minimum time until the next poll. It is set when polling is expensive for the cluster.
	Pause time.Duration
}

// String formats the progress as one line.
func (p Progress) String() string {
	if p.Figures == "" {
		return display.Clean(p.Waits)
	}
	return display.Clean(p.Waits + " (" + p.Figures + ")")
}

// UnfinishedError means that Follow stopped polling because of its time limit or Ctrl-C. The operation may continue
// in the cluster.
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

// IfUnfinished attaches the advice `fix` to an UnfinishedError, and returns other errors unchanged.
func IfUnfinished(err error, fix string) error {
	if _, is := errors.AsType[*UnfinishedError](err); is {
		return failure.WithFix(err, "%s", fix)
	}
	return err
}

// Follow calls `poll`, at least once, until the operation is done or `limit` has passed, and prints the progress. A
// failed poll is retried, as during an election, unless its error is a failure.Failure or a cluster authorization
// failure.
func Follow(ctx context.Context, a *App, limit time.Duration, poll func(context.Context) (Progress, error)) error {
	if a.NoAnswerTimer != nil { // Stop the "no answer yet" warning, because Follow prints its own progress.
		a.NoAnswerTimer.Stop()
	}
	now := a.Streams.Clock
	began, last := now.Now(), Progress{Waits: "the cluster has not answered yet"}
	said, saidAt := Progress{}, began
	for pause := ops.HealthEvery; ; pause = min(pause+ops.HealthEvery/2, pollPauseMax) {
		one, cancel := context.WithTimeout(ctx, watchAnswerMax)
		p, err := poll(one)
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
			if last.Waits != said.Waits || last != said && now.Since(saidAt) >= figuresInterval {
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

// Retry calls `ask` until it succeeds, with the same time limit, messages and non-retriable errors as Follow.
func Retry(ctx context.Context, a *App, limit time.Duration, ask func(context.Context) error) error {
	return Follow(ctx, a, limit, func(ctx context.Context) (Progress, error) { return Progress{}, ask(ctx) })
}
