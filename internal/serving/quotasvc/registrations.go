package quotasvc

import (
	"maps"
	"strings"
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

const (
	// registrantsMax limits the users that are remembered. Beyond it, an arbitrary user's debt is forgiven.
	registrantsMax = 10_000
	// schemaWaitMax keeps the wait under a tiny quota from overflowing.
	schemaWaitMax = 365 * 24 * time.Hour
)

// registrants holds the users who are throttled for the schemas that they have registered. All registrations of a
// user are throttled together, like the requests of one connection, so that more connections gain nothing.
type registrants struct {
	mu        sync.Mutex
	throttled map[kafka.Principal]*registrant
}

// registrant is the throttling state of one user's registrations. It keeps its own debt of bytes, because the account
// that it shares with the user's producers forgives any debt beyond quota.Window.
type registrant struct {
	Client
	debt float64 // debt is the registered bytes that were not paid off at the time `at`.
	at   time.Time
	rate float64 // rate is the user's producer_byte_rate at the time `at`, or 0 if there was none.
}

func (r *registrant) debtAt(now time.Time) float64 {
	if r.rate == 0 {
		return 0
	}
	return max(0, r.debt-r.rate*now.Sub(r.at).Seconds())
}

// payOff brings the debt up to date, and returns how long it takes at `rate` until no more than a burst is left.
func (r *registrant) payOff(rate float64, now time.Time) time.Duration {
	r.debt, r.at, r.rate = r.debtAt(now), now, rate
	if rate == 0 {
		return 0
	}
	seconds := min(r.debt/rate, schemaWaitMax.Seconds())
	return max(0, time.Duration(seconds*float64(time.Second))-quota.Window)
}

// remember stores a user's state.
func (all *registrants) remember(user kafka.Principal, r *registrant) {
	if all.throttled == nil {
		all.throttled = map[kafka.Principal]*registrant{}
	}
	all.throttled[user] = r
	for other := range all.throttled {
		if len(all.throttled) <= registrantsMax {
			break
		}
		delete(all.throttled, other)
	}
}

// LimitsTime reports whether a request time quota applies to the client.
func LimitsTime(limits *quota.Limits, who Identity) bool {
	_, user, _ := strings.Cut(string(who.User), ":")
	_, isLimited := limits.For(quota.RequestTime, user, who.ClientID)
	return isLimited
}

// AdmitSchema charges a new schema version to the user's quotas on produced bytes and on request time, and returns 0.
// If the user has not paid off the earlier versions, it charges only the time, and returns how long to wait.
//
// Only a registration begins such a wait. A producer that always uses up its quota can therefore still register.
func (m *Meter) AdmitSchema(limits *quota.Limits, who Identity, bytes int64, spent time.Duration) (wait time.Duration) {
	all := &m.registrants
	all.mu.Lock()
	defer all.mu.Unlock()
	now := m.Clock.Now()
	maps.DeleteFunc(all.throttled, func(_ kafka.Principal, r *registrant) bool { return r.ThrottledFor() == 0 && r.debtAt(now) == 0 })
	c := all.throttled[who.User]
	if c == nil {
		c = &registrant{}
	}
	s := m.QuotasFor(&c.Client, limits, who)
	if s == nil {
		return 0
	}
	wait = max(c.ThrottledFor(), c.payOff(s.Rate(quota.ProducedBytes), now))
	if wait > 0 {
		c.AddTime(spent)
		return wait
	}
	s.Spend(quota.ProducedBytes, float64(bytes))
	s.Spend(quota.RequestTime, percentSeconds(spent))
	c.debt += float64(bytes)
	all.remember(who.User, c)
	return 0
}
