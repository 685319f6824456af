package dropsvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

const (
	// savePause is the minimum time between two writes of the file in which the broker saves its evidence that
	// producers have dropped records (see FileName). The pause grows with the file's size, so that writes average at
	// most saveRate bytes per second.
	savePause = time.Second
	saveRate  = 1 << 20
	// expireEvery is how often evidence of dropped records is checked for expiry. No other timer runs unless the broker
	// is waiting to see whether a producer retries a batch.
	expireEvery = time.Minute
	// Leaders are asked about pending retries every retryCheckInterval. Retries that have already timed out are
	// included only once every timedOutCheckRounds rounds.
	retryCheckInterval  = time.Second
	timedOutCheckRounds = 10
)

// Run saves the evidence and checks pending retries until ctx ends, and then saves once more.
func (k *Store) Run(ctx context.Context) {
	var both sync.WaitGroup
	both.Go(func() { k.runRetryChecks(ctx) })
	k.runSaving(ctx)
	both.Wait()
	k.save()
}

func (k *Store) runSaving(ctx context.Context) {
	c := k.o.Env.Clock
	for ctx.Err() == nil {
		k.with(func(b *drop.Tracker) { b.Expire(c.Now(), k.o.Settings.Retention) })
		k.expireRecentClients()
		k.expireRefusals()
		if written := k.save(); written > 0 {
			clock.Wait(ctx, c, savePause+time.Duration(written)*time.Second/saveRate, nil)
		} else {
			clock.Wait(ctx, c, clock.ToNext(c, min(expireEvery, k.o.Settings.Retention)), k.changed)
		}
	}
}

func (k *Store) runRetryChecks(ctx context.Context) {
	for round := 0; clock.Wait(ctx, k.o.Env.Clock, retryCheckInterval, nil); round++ {
		if k.checkRetries(ctx, round%timedOutCheckRounds == 0) {
			continue
		}
		select {
		case <-k.retryCheck:
		case <-ctx.Done():
		}
	}
}

// outcome is one broker's response, or the error that prevented a response.
type outcome[A any] struct {
	from   kafka.BrokerID
	answer A
	err    error
}

// peerTimeout is how long to wait for other brokers. It is shorter than the CLI's timeout, so that the CLI learns
// which broker did not respond.
const peerTimeout = 2 * time.Second

// askAll calls `ask` for all brokers in parallel and returns their outcomes. It returns after peerTimeout even if a
// call ignores its context, for example because a disk hangs.
func askAll[A any](ctx context.Context, c clock.Clock, brokers []kafka.BrokerID,
	ask func(context.Context, kafka.BrokerID) (A, error)) map[kafka.BrokerID]outcome[A] {
	ctx, cancel := clock.Within(ctx, c, peerTimeout)
	defer cancel()
	all, come := map[kafka.BrokerID]outcome[A]{}, make(chan outcome[A], len(brokers))
	for _, id := range brokers {
		all[id] = outcome[A]{from: id, err: errNoAnswer}
		go func() {
			answer, err := ask(ctx, id)
			come <- outcome[A]{id, answer, err}
		}()
	}
	for range brokers {
		select {
		case o := <-come:
			all[o.from] = o
		case <-ctx.Done():
			return all
		}
	}
	return all
}
