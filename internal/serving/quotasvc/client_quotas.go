package quotasvc

import (
	"time"

	"holdfast/internal/security/quota"
	"holdfast/internal/security/quota/usage"
)

// ClientQuotas holds the quotas that applied to a client when they were looked up, and the accounts to which its
// usage is charged.
type ClientQuotas struct {
	meter  *Meter
	client *Client
	limits *quota.Limits
	who    Identity
	of     map[quota.Kind]allowance // Has entries only for the kinds that are limited.
	// limitsTime is true if `of` has quota.RequestTime. Every read and write asks for it.
	limitsTime bool
}

type allowance struct {
	account *usage.Account
	// The rate is for the whole cluster. For request time and connections, it is the limit per broker.
	quota.Limit
}

// Spend charges usage to the client's quota of kind k, and throttles the client if the quota is exceeded.
func (s *ClientQuotas) Spend(k quota.Kind, amount float64) {
	if x, limited := s.of[k]; limited {
		s.throttle(k, x.account.Spend(amount, x.Rate, s.meter.Clock.Now()))
	}
}

// TrySpend charges usage unless the client's quota is already exhausted. In that case it throttles the client, and
// returns false and the time after which the client may retry.
func (s *ClientQuotas) TrySpend(k quota.Kind, amount float64) (wait time.Duration, ok bool) {
	x, limited := s.of[k]
	if !limited {
		return 0, true
	}
	if wait, ok = x.account.TrySpend(amount, x.Rate, s.meter.Clock.Now()); !ok {
		s.throttle(k, wait)
	}
	return wait, ok
}

func (s *ClientQuotas) throttle(k quota.Kind, wait time.Duration) {
	if delay := s.client.Throttle(s.meter.Clock, min(wait, k.ThrottleMax())); delay > 0 {
		s.meter.ThrottleTimes[k].Add(int64(delay))
		s.meter.OnThrottle(s.who, k, s.of[k].Limit, delay)
		if s.client.OnDelay != nil {
			s.client.OnDelay(delay)
		}
	}
}

// Rate returns the client's quota of kind k, or 0 if there is no limit.
func (s *ClientQuotas) Rate(k quota.Kind) float64 { return s.of[k].Rate }

// Share returns the part of the client's cluster-wide quota that this broker currently grants. The result `limited`
// is false if there is no quota.
func (s *ClientQuotas) Share(k quota.Kind) (rate float64, limited bool) {
	x, limited := s.of[k]
	if !limited {
		return 0, false
	}
	return x.account.Share(x.Rate, s.meter.Clock.Now()), true
}

// percentSeconds converts a duration to the unit of the request time quota.
func percentSeconds(d time.Duration) float64 { return 100 * d.Seconds() }

// Work measures the broker's processing time for one request, for the request time quota. It is not safe for
// concurrent use.
type Work struct {
	*ClientQuotas
	since time.Time
}

// Begin starts to measure the processing time of a request.
func (s *ClientQuotas) Begin() *Work { return &Work{ClientQuotas: s, since: s.meter.Clock.Now()} }

// Count charges the client for the time since the last call of Begin, Count or Resume.
func (w *Work) Count() {
	now := w.meter.Clock.Now()
	w.Spend(quota.RequestTime, percentSeconds(now.Sub(w.since)))
	w.since = now
}

// Resume restarts the measurement without charging the elapsed time, during which the request was blocked.
func (w *Work) Resume() { w.since = w.meter.Clock.Now() }
