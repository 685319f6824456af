package quotasvc

import (
	"maps"
	"strings"
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

// registrants holds the users who are throttled for the schemas that they have registered. All registrations of a
// user are throttled together, like the requests of one connection, so that more connections gain nothing.
type registrants struct {
	mu        sync.Mutex
	throttled map[kafka.Principal]*Client
}

// LimitsTime reports whether a request time quota applies to the client.
func LimitsTime(limits *quota.Limits, who Identity) bool {
	_, user, _ := strings.Cut(string(who.User), ":")
	_, isLimited := limits.For(quota.RequestTime, user, who.ClientID)
	return isLimited
}

// AdmitSchema charges a new schema version to the user's quotas on produced bytes and on request time, and returns 0.
// If the user is still throttled for an earlier version, it charges only the time, and returns how long to wait.
//
// Only a registration begins such a wait. A producer that always uses up its quota can therefore still register.
func (m *Meter) AdmitSchema(limits *quota.Limits, who Identity, bytes int64, spent time.Duration) (wait time.Duration) {
	all := &m.registrants
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.throttled, func(_ kafka.Principal, c *Client) bool { return c.ThrottledFor() == 0 })
	c := all.throttled[who.User]
	if c == nil {
		c = &Client{}
	}
	s := m.QuotasFor(c, limits, who)
	if s == nil {
		return 0
	}
	wait = c.ThrottledFor()
	if wait > 0 {
		c.AddTime(spent)
		return wait
	}
	s.Spend(quota.ProducedBytes, float64(bytes))
	s.Spend(quota.RequestTime, percentSeconds(spent))
	if all.throttled == nil {
		all.throttled = map[kafka.Principal]*Client{}
	}
	all.throttled[who.User] = c
	return 0
}
