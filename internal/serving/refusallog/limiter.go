// Package refusallog decides which rejected client requests are written to the broker log. Package api calls it.
// The log gets at most one line per minute for each combination of host, API and error code.
package refusallog

import (
	"strings"
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
)

// The same Rejection is logged at most once per logEvery. At most rejectionsMax different rejections are tracked,
// and further ones are not logged.
const (
	logEvery      = time.Minute
	rejectionsMax = 1000
)

// Limiter rate-limits the log lines about rejected requests, so that an operator can find the cause of an error but
// no client can flood the log. The zero value is ready to use. It is safe for concurrent use.
type Limiter struct {
	mu         sync.Mutex
	lastLogged map[Rejection]time.Time
	lastPruned time.Time // When expired entries were last removed.
}

// Rejection identifies a kind of rejected request by client host, API and error code.
type Rejection struct {
	Host string
	Key  kafka.APIKey
	Code kafka.ErrorCode
}

// IsNew reports whether the rejection should be logged, and if so records that it was logged at the time `now`.
func (c *Limiter) IsNew(x Rejection, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, known := c.lastLogged[x]
	if known && now.Sub(last) < logEvery {
		return false
	}
	if !known && len(c.lastLogged) >= rejectionsMax && now.Sub(c.lastPruned) >= time.Second {
		c.lastPruned = now
		for old, at := range c.lastLogged {
			if now.Sub(at) >= logEvery {
				delete(c.lastLogged, old)
			}
		}
	}
	if !known && len(c.lastLogged) >= rejectionsMax {
		return false
	}
	if c.lastLogged == nil {
		c.lastLogged = make(map[Rejection]time.Time)
	}
	x.Host = strings.Clone(x.Host)
	c.lastLogged[x] = now
	return true
}

// IsClientsFault reports whether an error is caused by the request itself, and not by the state of the cluster.
func IsClientsFault(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID, kafka.ErrCorruptMessage:
		return true // These codes are retriable, but usually indicate a client mistake.
	case kafka.ErrNone, kafka.ErrKafkaStorageError, kafka.ErrUnknownServerError:
		return false
	}
	return !code.Retriable()
}
