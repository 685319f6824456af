// Package throttle charges clients for what they use, and says for how long they have to be silent.
//
// Whoever uses more than its quota is answered at once, and hears for how long to send nothing
// more (KIP-219). The server reads nothing of the connection meanwhile. What is under way goes on.
//
// What it is not: package quota says which limit counts, usage keeps the accounts, and api knows what a request costs.
package throttle

import (
	"strings"
	"sync/atomic"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
	"holdfast/internal/security/quota/usage"
)

// Waits is for how many nanoseconds clients were told to wait, by the quota.
type Waits [quota.KindsMax]atomic.Int64

// Meter charges the clients of one broker. All fields are set. It is safe for concurrent use.
type Meter struct {
	Book  *usage.Book
	Clock clock.Clock
	Waits *Waits
}

// Admits counts a new connection from an address, unless there were too many.
func (m *Meter) Admits(limits *quota.Limits, ip string) bool {
	if limits.Len() == 0 {
		return true
	}
	limit, ok := limits.ForAddress(quota.Address(ip))
	if !ok {
		return true
	}
	now := m.Clock.Now()
	_, ok = m.Book.Account(quota.Connections, limit.Shared, now).TrySpend(1, limit.Rate, now)
	return ok
}

// Spending returns what a client may use, nil where nothing is limited. It keeps a copy of clientID.
func (m *Meter) Spending(c *Client, limits *quota.Limits, who kafka.Principal, clientID string) *Spending {
	s := c.spends.Load()
	if s == nil || s.limits != limits || s.clientID != clientID {
		_, user, _ := strings.Cut(string(who), ":")
		s = &Spending{meter: m, client: c, limits: limits, clientID: strings.Clone(clientID), of: make(map[quota.Kind]allowance)}
		for _, k := range quota.Kinds() {
			if limit, ok := limits.For(k, user, s.clientID); ok {
				s.of[k] = allowance{m.Book.Account(k, limit.Shared, m.Clock.Now()), limit.Rate}
			}
		}
		c.spends.Store(s)
	}
	if len(s.of) == 0 {
		return nil
	}
	return s
}
