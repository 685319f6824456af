package bucket

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

const (
	attemptsMax          = 8
	pauseFirst, pauseMax = 100 * time.Millisecond, 5 * time.Second
)

// These durations say how long a request is retried after its first failure.
const (
	never   time.Duration = 0
	briefly               = 4 * time.Second // with dialLimit, this allows three attempts in ten seconds
	long                  = 30 * time.Second
)

// interrupted wraps the error of a request that made progress before failing. Such an error resets the count of
// attempts.
type interrupted struct{ error }

func (i interrupted) Unwrap() error { return i.error }

// try repeats a request until it succeeds or the failure is final. Every request is safe to repeat, because objects
// never change.
func (s *store) try(ctx context.Context, verb, name string, request func(signingKeys) error) error {
	var firstFailed time.Time
	for attempt := 1; ; attempt++ {
		as, err := s.keys.current(ctx)
		if err == nil {
			err = request(as)
		}
		if err == nil {
			objects.ReportProgress(ctx)
			return nil
		}
		if _, hasMoved := errors.AsType[interrupted](err); hasMoved {
			attempt = 1
		}
		if attempt == 1 {
			firstFailed = s.env.Clock.Now()
		}
		v, pause := diagnose(err), s.backoff(attempt)
		if ctx.Err() != nil {
			v = diagnosis{objects.Hangs, never, "the store has not answered in time"}
		}
		if attempt == attemptsMax || s.env.Clock.Since(firstFailed)+pause > v.retry || !clock.Wait(ctx, s.env.Clock, pause, nil) {
			return objects.Errorf(v.cause, "%s %s: %s", verb, s.url(name), printable(as.Hide(v.text)))
		}
	}
}

// backoff returns the delay after a failed attempt. The delay doubles with each attempt, and half of it is random,
// so that brokers do not retry at the same moment.
func (s *store) backoff(attempt int) time.Duration {
	half := min(pauseFirst<<(attempt-1), pauseMax) / 2
	return half + time.Duration(s.env.Rand.Uint64()%uint64(half))
}
