package usage

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

// peerReportTTL is how long a usage report from another broker stays valid.
const peerReportTTL = 3 * time.Second

// Account tracks one quota for all connections that share the quota. It is safe for concurrent use.
type Account struct {
	// brokers is the number of brokers that share the quota. It is nil for quota types that apply per broker.
	brokers    *atomic.Int64
	mu         sync.Mutex
	bucket     quota.Bucket
	rate       float64   // this broker's part of the quota at the last use
	unreported quota.Use // unreported is the usage since the last report, as a total rather than a rate.
	peers      []peerUsage
}

// peerUsage is the usage of one account that another broker last reported.
type peerUsage struct {
	from kafka.BrokerID
	use  quota.Use
	at   time.Time
}

// Share returns this broker's part of the cluster-wide quota `rate`, based on recent reports from other brokers.
func (a *Account) Share(rate float64, now time.Time) float64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.share(rate, now)
}

func (a *Account) share(rate float64, now time.Time) float64 {
	if a.brokers != nil {
		a.bucket.Sharers = int(a.brokers.Load())
	}
	a.peers = slices.DeleteFunc(a.peers, func(h peerUsage) bool { return now.Sub(h.at) > peerReportTTL })
	if len(a.peers) == 0 {
		return rate
	}
	uses := make([]quota.Use, len(a.peers))
	for i, h := range a.peers {
		uses[i] = h.use
	}
	return quota.Share(rate, uses)
}

// Spend charges `amount` against this broker's part of the quota `rate`, and returns the throttle time. It never
// rejects the request.
func (a *Account) Spend(amount, rate float64, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rate = a.share(rate, now)
	wait := a.bucket.Spend(amount, a.rate, now)
	a.unreported.Consumed, a.unreported.Throttled = a.unreported.Consumed+amount, a.unreported.Throttled || wait > 0
	return wait
}

// TrySpend charges `amount` only if the account is not overdrawn. Otherwise `ok` is false, and `in` is the time
// until the debt is repaid.
func (a *Account) TrySpend(amount, rate float64, now time.Time) (in time.Duration, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rate = a.share(rate, now)
	in, ok = a.bucket.TrySpend(amount, a.rate, now)
	if ok {
		a.unreported.Consumed += amount
	}
	a.unreported.Throttled = a.unreported.Throttled || !ok
	return in, ok
}

func (a *Account) isFull(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.rate == 0 || a.bucket.IsFull(a.rate, now)
}
