package api

// SaslHandshake, key 17, versions 0 and 1 (KIP-43, KIP-152).
//
//	0 the SASL tokens follow as raw frames, without Kafka request headers
//	1 the SASL tokens follow in SaslAuthenticate requests
//
// The request also starts re-authentication on a connection whose session expires (KIP-368).
//
// Deviations from Apache Kafka:
//   - ApiVersions is answered at any time, and as often as a client sends it.
//   - Re-authentication with a different mechanism is rejected in the handshake, not at the next request.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/login"
)

func (a *API) saslHandshake(r *Request) (*Reply, Pending) {
	q := wire.NewSASLHandshakeRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	s, offered := &r.Conn.admission, a.mechanisms(r.Conn)
	again := s.authenticated.Load()
	out := wire.NewSASLHandshakeResponse()
	var x login.Exchange
	// A first login after other requests is not allowed, because those may still be running as the anonymous
	// principal.
	if s.exchange == nil && (again || !s.sentRequests) {
		x = a.exchange(r.Conn, q.Mechanism)
	}
	switch {
	case again && !s.mayReauthenticate(r), !again && len(offered) == 0 && x == nil:
		a.fail(r)
		out.ErrorCode = int16(kafka.ErrIllegalSaslState)
		return respond(r, &out), nil
	case s.exchange != nil:
		out.ErrorCode = int16(kafka.ErrIllegalSaslState)
		return a.failLogin(r, respond(r, &out), nil)
	}
	out.SupportedMechanisms = offered
	if x == nil || again && q.Mechanism != s.mechanism {
		out.ErrorCode = int16(kafka.ErrUnsupportedSaslMechanism)
		a.complain(r, kafka.ErrUnsupportedSaslMechanism, "",
			"the client wants to log in with a mechanism that is not in sasl.enabled.mechanisms")
		return a.failLogin(r, respond(r, &out), nil)
	}
	s.exchange, s.mechanism, s.rawTokens = x, q.Mechanism, r.Header.Version == 0
	if again {
		s.began = r.Received
	}
	return respond(r, &out), nil
}

// mayReauthenticate reports whether an authenticated client may authenticate again. That requires a session that
// expires, and at least reauthInterval since the previous re-authentication began.
func (s *authState) mayReauthenticate(r *Request) bool {
	return !s.until.IsZero() && (s.exchange != nil || s.began.IsZero() || r.Received.Sub(s.began) >= reauthInterval)
}
