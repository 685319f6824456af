package client

import "holdfast/internal/protocol/kafka"

// Basic is what the client logs in with by HTTP Basic; empty: nothing, since it has no
// password of its own. inClear says that the password may be sent without TLS as well, as the
// client does so with brokers.
func (s Settings) Basic() (user, password string, inClear bool) {
	if s.User() == "" || s.delegated {
		return "", "", false
	}
	return s.user, s.password, s.protocol == SASLPlaintext && s.mechanism == kafka.Plain
}
