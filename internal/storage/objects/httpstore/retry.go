package httpstore

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/storage/objects"
)

// AttemptsMax is the maximum number of attempts that a call makes without progress.
const AttemptsMax = 8

const pauseFirst, pauseMax = 100 * time.Millisecond, 5 * time.Second

// interrupted wraps the error of a request that made progress before failing. Such an error resets the count of
// attempts.
type interrupted struct{ error }

func (i interrupted) Unwrap() error { return i.error }

// Retry repeats a request until it succeeds or the failure is final. Every request is safe to repeat, because
// objects never change. The returned error begins with `what`, and has the cause and text that `diagnose` gave.
func Retry(ctx context.Context, e env.Env, what string, request func() error, diagnose func(error) Diagnosis) error {
	var firstFailed time.Time
	for attempt := 1; ; attempt++ {
		err := request()
		if err == nil {
			objects.ReportProgress(ctx)
			return nil
		}
		if _, hasMoved := errors.AsType[interrupted](err); hasMoved {
			attempt = 1
		}
		if attempt == 1 {
			firstFailed = e.Clock.Now()
		}
		v, pause := diagnose(err), backoff(e.Rand, attempt)
		if ctx.Err() != nil {
			v = Final(objects.Hangs, "the store has not answered in time")
		}
		if attempt == AttemptsMax || e.Clock.Since(firstFailed)+pause > v.retry || !clock.Wait(ctx, e.Clock, pause, nil) {
			return objects.Errorf(v.Cause, "%s: %s", what, Printable(v.Text))
		}
	}
}

// backoff returns the delay after a failed attempt. The delay doubles with each attempt, and half of it is random,
// so that brokers do not retry at the same moment.
func backoff(random env.Rand, attempt int) time.Duration {
	half := min(pauseFirst<<(attempt-1), pauseMax) / 2
	return half + time.Duration(random.Uint64()%uint64(half))
}
