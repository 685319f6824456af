package client

import "holdfast/internal/protocol/kafka"

// Basic returns the user and password for HTTP Basic authentication, or empty strings if the client has no password
// of its own. `inClear` is true if the password may be sent without TLS, because the client already uses PLAIN
// without TLS for brokers.
func (s Settings) Basic() (user, password string, inClear bool) {
	if s.User() == "" || s.delegated {
		return "", "", false
	}
	return s.user, s.password, s.protocol == SASLPlaintext && s.mechanism == kafka.Plain
}
