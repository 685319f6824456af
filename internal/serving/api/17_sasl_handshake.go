package api

// SaslHandshake, key 17, versions 0 and 1 (KIP-43, KIP-152).
//
//	0  the messages of the login follow without requests around them
//	1  they follow in SaslAuthenticate
//
// It also begins another login on a connection whose first one ends (KIP-368).
//
// Deviations from Apache Kafka:
//   - ApiVersions is answered at any time, and as often as a client asks.
//   - Logging in again with another mechanism is refused here, not at the next request.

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
	again := s.in.Load()
	out := wire.NewSASLHandshakeResponse()
	var x login.Exchange
	if s.exchange == nil && (again || !s.asked) { // else requests of somebody else may be under way
		x = a.exchange(r.Conn, q.Mechanism)
	}
	switch {
	case again && !s.mayReturn(r), !again && len(offered) == 0 && x == nil:
		a.fail(r)
		out.ErrorCode = int16(kafka.ErrIllegalSaslState)
		return respond(r, &out), nil
	case s.exchange != nil:
		out.ErrorCode = int16(kafka.ErrIllegalSaslState)
		return a.refuse(r, respond(r, &out), nil)
	}
	out.SupportedMechanisms = offered
	if x == nil || again && q.Mechanism != s.mechanism {
		out.ErrorCode = int16(kafka.ErrUnsupportedSaslMechanism)
		a.complain(r, kafka.ErrUnsupportedSaslMechanism, "",
			"the client wants to log in with a mechanism that is not in sasl.enabled.mechanisms")
		return a.refuse(r, respond(r, &out), nil)
	}
	s.exchange, s.mechanism, s.bare = x, q.Mechanism, r.Header.Version == 0
	if again {
		s.began = r.Received
	}
	return respond(r, &out), nil
}

// mayReturn reports whether a client that has logged in may do so again: where its login ends,
// and not all the time.
func (s *admission) mayReturn(r *Request) bool {
	return !s.until.IsZero() && (s.exchange != nil || s.began.IsZero() || r.Received.Sub(s.began) >= relogEvery)
}
