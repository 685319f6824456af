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

// How long after its first failure a request is still made again.
const (
	never   time.Duration = 0
	briefly               = 4 * time.Second // with dialLimit, three attempts in ten seconds
	long                  = 30 * time.Second
)

// interrupted is the failure of a request that has brought its call further. The attempts before it no longer count.
type interrupted struct{ error }

func (i interrupted) Unwrap() error { return i.error }

// try makes a request until it succeeds, or its failure is final. Every request may be repeated, for no object ever changes.
func (s *store) try(ctx context.Context, verb, name string, request func(login) error) error {
	var firstFailed time.Time
	for attempt := 1; ; attempt++ {
		as, err := s.keys.login(ctx)
		if err == nil {
			err = request(as)
		}
		if err == nil {
			objects.Moved(ctx)
			return nil
		}
		if _, hasMoved := errors.AsType[interrupted](err); hasMoved {
			attempt = 1
		}
		if attempt == 1 {
			firstFailed = s.env.Clock.Now()
		}
		v, pause := judge(err), s.pause(attempt)
		if ctx.Err() != nil {
			v = verdict{objects.Hangs, never, "the store has not answered in time"}
		}
		if attempt == attemptsMax || s.env.Clock.Since(firstFailed)+pause > v.retry || !clock.Wait(ctx, s.env.Clock, pause, nil) {
			return objects.Errorf(v.cause, "%s %s: %s", verb, s.url(name), printable(as.Hide(v.text)))
		}
	}
}

// pause doubles, and half of it is drawn, so that brokers do not come back together.
func (s *store) pause(attempt int) time.Duration {
	half := min(pauseFirst<<(attempt-1), pauseMax) / 2
	return half + time.Duration(s.env.Rand.Uint64()%uint64(half))
}
