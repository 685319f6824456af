package api

// SaslAuthenticate, key 36, versions 0 to 2 (KIP-152).
//
//	1  the answer says how long the login is valid (KIP-368)
//	2  flexible
//
// A failed login is answered after connection.failed.authentication.delay.ms, and its connection
// is closed. Repeated wrong passwords wait longer (login.Tries.Hold). Who has tried too many gets
// no answer, as if the connection had broken: clients with the right one try again then.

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
		if r.Conn.IsStranger() {
			return a.malformed(r, errors.New("SaslAuthenticate before SaslHandshake")), nil
		}
		a.fail(r)
		why := "SaslAuthenticate request received after successful authentication"
		out.ErrorCode, out.ErrorMessage = int16(kafka.ErrIllegalSaslState), &why
		return respond(r, &out), nil
	}
	again := s.in.Load()
	message, done, err := a.step(r, q.SASLAuthBytes)
	if err != nil {
		why := a.said(err, s.mechanism, again)
		out.ErrorCode, out.ErrorMessage = int16(kafka.ErrSaslAuthenticationFailed), &why
		return a.refuse(r, respond(r, &out), err)
	}
	out.SASLAuthBytes = message
	if done && !s.until.IsZero() {
		out.SessionLifetimeMillis = max(0, s.until.Sub(a.o.Clock.Now()).Milliseconds())
	}
	return respond(r, &out), nil
}

// said is what a client hears of its failed login. Clients show it to their users.
func (a *API) said(err error, mechanism string, again bool) string {
	if refused, ok := errors.AsType[*login.RefusedError](err); ok && refused.Say != "" {
		return refused.Say
	}
	during := "authentication"
	if again {
		during = "re-authentication"
	}
	return "Authentication failed during " + during + " due to invalid credentials with SASL mechanism " + mechanism
}

// bareMessage answers a message of a login that has no request around it.
func (a *API) bareMessage(r *Request) (*Reply, Pending) {
	message, _, err := a.step(r, r.body)
	if err != nil {
		return a.refuse(r, dropReply(), err)
	}
	reply := replies.Get().(*Reply)
	reply.buf, reply.last = append(append(reply.buf[:0], 0, 0, 0, 0), message...), false
	return reply, nil
}
