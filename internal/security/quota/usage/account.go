package usage

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

// heardMax is for how long it counts what another broker has said.
const heardMax = 3 * time.Second

// Account is what one kind of quota has left for everybody who shares it. It is safe for
// concurrent use.
type Account struct {
	brokers *atomic.Int64 // that share the quota; nil: each has all of it
	mu      sync.Mutex
	bucket  quota.Bucket
	rate    float64   // of the last use
	given   quota.Use // since the last report, and not by second
	others  []heard
}

// heard is what another broker gives.
type heard struct {
	from kafka.BrokerID
	use  quota.Use
	at   time.Time
}

// Share is the part of a rate that this broker may give.
func (a *Account) Share(rate float64, now time.Time) float64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.share(rate, now)
}

func (a *Account) share(rate float64, now time.Time) float64 {
	if a.brokers != nil {
		a.bucket.Sharers = int(a.brokers.Load())
	}
	a.others = slices.DeleteFunc(a.others, func(h heard) bool { return now.Sub(h.at) > heardMax })
	if len(a.others) == 0 {
		return rate
	}
	uses := make([]quota.Use, len(a.others))
	for i, h := range a.others {
		uses[i] = h.use
	}
	return quota.Share(rate, uses)
}

// Spend takes an amount, and returns how long whoever used it has to wait. It never says no.
func (a *Account) Spend(amount, rate float64, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rate = a.share(rate, now)
	wait := a.bucket.Spend(amount, a.rate, now)
	a.given.Given, a.given.Wants = a.given.Given+amount, a.given.Wants || wait > 0
	return wait
}

// TrySpend takes an amount only if nothing was used in advance. in is when it would have, if not.
func (a *Account) TrySpend(amount, rate float64, now time.Time) (in time.Duration, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rate = a.share(rate, now)
	in, ok = a.bucket.TrySpend(amount, a.rate, now)
	if ok {
		a.given.Given += amount
	}
	a.given.Wants = a.given.Wants || !ok
	return in, ok
}

func (a *Account) isFull(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.rate == 0 || a.bucket.IsFull(a.rate, now)
}
