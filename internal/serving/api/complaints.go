package api

import (
	"net"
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

// complaints are what clients were refused for lately, so that an operator finds the cause
// and no client fills the log.
type complaints struct {
	mu     sync.Mutex
	said   map[complaint]time.Time
	sorted time.Time // when the old ones were forgotten last
}

type complaint struct {
	host string
	key  kafka.APIKey
	code kafka.ErrorCode
}

// isNew notes a refusal, and reports whether it is worth a line.
func (c *complaints) isNew(x complaint, now time.Time) bool {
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
		c.said = make(map[complaint]time.Time)
	}
	x.host = strings.Clone(x.host)
	c.said[x] = now
	return true
}

// isClientsFault reports whether a refusal is about what was asked for, and not about how
// the cluster stands.
func isClientsFault(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID, kafka.ErrCorruptMessage:
		return true // though a client may try again
	case kafka.ErrNone, kafka.ErrKafkaStorageError, kafka.ErrUnknownServerError:
		return false
	}
	return !code.Retriable()
}

// complain says in the log why a client was refused something, of a topic if it names one.
func (a *API) complain(r *Request, code kafka.ErrorCode, topic, why string) {
	host, _, err := net.SplitHostPort(r.Conn.Client)
	if err != nil {
		host = r.Conn.Client
	}
	if !isClientsFault(code) || !a.complaints.isNew(complaint{host, r.Header.Key, code}, a.o.Clock.Now()) {
		return
	}
	if code == kafka.ErrTopicAuthorizationFailed && topic != "" { // of Produce or Fetch
		why = needs(r.Conn, r.Header.Key, "Topics", topic)
	}
	say := a.o.Log.Warn
	if code == kafka.ErrUnknownTopicOrPartition || code == kafka.ErrUnknownTopicID {
		say = a.o.Log.Info // perhaps it is ahead of this broker
	}
	say("a client's request was refused; the same message is not repeated for a minute", "client", r.Conn.Client, "client_id", r.clientID(), "software", r.Conn.software(), "request", int16(r.Header.Key),
		"code", code.Error(), "topic", topic, "reason", why)
}
