package throttle

import (
	"time"

	"holdfast/internal/security/quota"
	"holdfast/internal/security/quota/usage"
)

// Spending is what a client may use, by the quotas that were in force when it was looked up.
type Spending struct {
	meter    *Meter
	client   *Client
	limits   *quota.Limits
	clientID string
	of       map[quota.Kind]allowance // only what is limited
}

type allowance struct {
	account *usage.Account
	rate    float64 // of the cluster or, for time and connections, of each broker
}

// Spend counts what the client has used, and silences it where that was too much.
func (s *Spending) Spend(k quota.Kind, amount float64) {
	if x, limited := s.of[k]; limited {
		s.silence(k, x.account.Spend(amount, x.rate, s.meter.Clock.Now()))
	}
}

// TrySpend counts what the client wants to use, unless it has used too much lately: then it is silenced, and may try again after wait.
func (s *Spending) TrySpend(k quota.Kind, amount float64) (wait time.Duration, ok bool) {
	x, limited := s.of[k]
	if !limited {
		return 0, true
	}
	if wait, ok = x.account.TrySpend(amount, x.rate, s.meter.Clock.Now()); !ok {
		s.silence(k, wait)
	}
	return wait, ok
}

func (s *Spending) silence(k quota.Kind, wait time.Duration) {
	s.meter.Waits[k].Add(int64(s.client.Silence(s.meter.Clock, min(wait, k.PauseMax()))))
}

// Rate is the client's quota, 0 where it has none.
func (s *Spending) Rate(k quota.Kind) float64 { return s.of[k].rate }

// Share is the part of the client's quota that this broker gives it now.
func (s *Spending) Share(k quota.Kind) (rate float64, limited bool) {
	x, limited := s.of[k]
	if !limited {
		return 0, false
	}
	return x.account.Share(x.rate, s.meter.Clock.Now()), true
}

// Work is the time that this broker spends on a request. One goroutine at a time uses it.
type Work struct {
	*Spending
	since time.Time
}

// Begin begins the work on a request.
func (s *Spending) Begin() *Work { return &Work{Spending: s, since: s.meter.Clock.Now()} }

// Count charges the client for the time since the last call.
func (w *Work) Count() {
	now := w.meter.Clock.Now()
	w.Spend(quota.RequestTime, 100*now.Sub(w.since).Seconds())
	w.since = now
}

// Resume forgets the time since the last call, in which the request has waited for somebody else.
func (w *Work) Resume() { w.since = w.meter.Clock.Now() }
