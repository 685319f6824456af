// Package complaints decides which refusals of clients are worth a line in the log.
package complaints

import (
	"strings"
	"sync"
	"time"

	"holdfast/internal/protocol/kafka"
)

// How often one client's refusals for one reason are said, and how many of both are told
// apart; what more of them do wrong is counted only.
const (
	complainEvery = time.Minute
	complaintsMax = 1000
)

// Book has what clients were refused for lately, so that an operator finds the cause
// and no client fills the log. The zero one is empty. It is safe for concurrent use.
type Book struct {
	mu     sync.Mutex
	said   map[Complaint]time.Time
	sorted time.Time // when the old ones were forgotten last
}

// Complaint is one reason for which one client was refused one kind of request.
type Complaint struct {
	Host string
	Key  kafka.APIKey
	Code kafka.ErrorCode
}

// IsNew notes a refusal, and reports whether it is worth a line.
func (c *Book) IsNew(x Complaint, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, known := c.said[x]
	if known && now.Sub(last) < complainEvery {
		return false
	}
	if !known && len(c.said) >= complaintsMax && now.Sub(c.sorted) >= time.Second {
		c.sorted = now
		for old, at := range c.said {
			if now.Sub(at) >= complainEvery {
				delete(c.said, old)
			}
		}
	}
	if !known && len(c.said) >= complaintsMax {
		return false
	}
	if c.said == nil {
		c.said = make(map[Complaint]time.Time)
	}
	x.Host = strings.Clone(x.Host)
	c.said[x] = now
	return true
}

// IsClientsFault reports whether a refusal is about what was asked for, and not about how
// the cluster stands.
func IsClientsFault(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID, kafka.ErrCorruptMessage:
		return true // though a client may try again
	case kafka.ErrNone, kafka.ErrKafkaStorageError, kafka.ErrUnknownServerError:
		return false
	}
	return !code.Retriable()
}
