package api

// SaslAuthenticate, key 36, versions 0 to 2 (KIP-152).
//
//	1 the response has the session lifetime (KIP-368)
//	2 flexible
//
// A failed authentication is answered after connection.failed.authentication.delay.ms, and the connection is
// closed. Repeated wrong passwords are delayed longer (see login.AttemptLimiter). A client that has exceeded the limit on
// attempts is disconnected without a response, so that a client with the correct password treats the failure as
// retriable.

import (
	"errors"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/login"
)

func (a *API) saslAuthenticate(r *Request) (*Reply, Pending) {
	q := wire.NewSASLAuthenticateRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	s := &r.Conn.admission
	out := wire.NewSASLAuthenticateResponse()
	if s.exchange == nil {
		if r.Conn.NeedsLogin() {
			return a.malformed(r, errors.New("SaslAuthenticate before SaslHandshake")), nil
		}
		a.fail(r)
		why := "SaslAuthenticate request received after successful authentication"
		out.ErrorCode, out.ErrorMessage = int16(kafka.ErrIllegalSaslState), &why
		return respond(r, &out), nil
	}
	again := s.authenticated.Load()
	message, done, err := a.stepLogin(r, q.SASLAuthBytes)
	if err != nil {
		why := a.authErrorMessage(err, s.mechanism, again)
		out.ErrorCode, out.ErrorMessage = int16(kafka.ErrSaslAuthenticationFailed), &why
		return a.failLogin(r, respond(r, &out), err)
	}
	out.SASLAuthBytes = message
	if done && !s.until.IsZero() {
		out.SessionLifetimeMillis = max(0, s.until.Sub(a.o.Clock.Now()).Milliseconds())
	}
	return respond(r, &out), nil
}

// authErrorMessage returns the error message for a failed authentication. Clients show this message to their users.
func (a *API) authErrorMessage(err error, mechanism string, again bool) string {
	if refused, ok := errors.AsType[*login.RefusedError](err); ok && refused.ClientMessage != "" {
		return refused.ClientMessage
	}
	during := "authentication"
	if again {
		during = "re-authentication"
	}
	return "Authentication failed during " + during + " due to invalid credentials with SASL mechanism " + mechanism
}

// rawSASLToken handles a SASL token that arrives without a Kafka request header, as it does after SaslHandshake
// version 0, or from a Kerberos client that sends no SaslHandshake.
func (a *API) rawSASLToken(r *Request) (*Reply, Pending) {
	s := &r.Conn.admission
	if s.exchange == nil {
		s.exchange, s.mechanism, s.rawTokens = a.exchange(r.Conn, kafka.GSSAPI), kafka.GSSAPI, true
		if s.exchange == nil {
			return a.failLogin(r, dropReply(), &login.RefusedError{Why: "the client uses GSSAPI, which is not in sasl.enabled.mechanisms"})
		}
	}
	message, done, err := a.stepLogin(r, r.body)
	if err != nil {
		return a.failLogin(r, dropReply(), err)
	}
	if done && s.mechanism == kafka.GSSAPI { // The client would read an empty frame as the response to its next request.
		return silentReply(), nil
	}
	reply := replies.Get().(*Reply)
	reply.buf, reply.last = append(append(reply.buf[:0], 0, 0, 0, 0), message...), false
	return reply, nil
}
