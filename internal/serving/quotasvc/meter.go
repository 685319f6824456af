// Package quotasvc enforces client quotas: it charges clients for their usage and computes their throttle times.
// Packages api and server call it.
//
// A client that exceeds its quota gets its response at once, together with the throttle time (KIP-219). The server
// reads nothing from the connection during that time, but requests in progress continue.
//
// Package quota decides which limit applies, package usage keeps the accounts, and package api determines what a
// request costs.
package quotasvc

import (
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
	"holdfast/internal/security/quota/usage"
)

// ThrottleTimes holds the total nanoseconds for which clients were throttled, indexed by quota kind.
type ThrottleTimes [quota.KindsMax]atomic.Int64

// Meter charges the clients of one broker against their quotas. All exported fields are required. It is safe for
// concurrent use.
type Meter struct {
	Accounts      *usage.Tracker
	Clock         clock.Clock
	ThrottleTimes *ThrottleTimes
	// OnThrottle is called whenever a quota delays a client or rejects a connection. It must not block.
	OnThrottle func(who Identity, k quota.Kind, limit quota.Limit, delay time.Duration)

	registrants registrants
}

// Identity says who a client is. Only Host is set for a connection that has not sent a request yet.
type Identity struct {
	User     kafka.Principal
	ClientID string
	Host     string
}

// Admits charges a new connection to the connection rate quota of its IP address. It returns false if that quota is
// exhausted.
func (m *Meter) Admits(limits *quota.Limits, ip string) bool {
	if limits.Len() == 0 {
		return true
	}
	limit, ok := limits.ForAddress(quota.Address(ip))
	if !ok {
		return true
	}
	now := m.Clock.Now()
	_, ok = m.Accounts.Account(quota.Connections, limit.Shared, now).TrySpend(1, limit.Rate, now)
	if !ok {
		m.OnThrottle(Identity{Host: ip}, quota.Connections, limit, 0)
	}
	return ok
}

// QuotasFor returns the quotas that apply to a principal and client id, or nil if there are none. The result is
// cached on the Client, with a copy of the client id.
func (m *Meter) QuotasFor(c *Client, limits *quota.Limits, who Identity) *ClientQuotas {
	s := c.quotas.Load()
	if s == nil || s.limits != limits || s.who != who {
		_, user, _ := strings.Cut(string(who.User), ":")
		who.ClientID = strings.Clone(who.ClientID)
		s = &ClientQuotas{meter: m, client: c, limits: limits, who: who, of: make(map[quota.Kind]allowance)}
		for _, k := range quota.Kinds() {
			if limit, ok := limits.For(k, user, who.ClientID); ok {
				s.of[k] = allowance{m.Accounts.Account(k, limit.Shared, m.Clock.Now()), limit}
			}
		}
		_, s.limitsTime = s.of[quota.RequestTime]
		c.quotas.Store(s)
	}
	if len(s.of) == 0 {
		return nil
	}
	return s
}
