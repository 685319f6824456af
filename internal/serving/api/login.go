package api

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/login"
	"holdfast/internal/serving/logins"
)

// relogEvery is how often a client may log in again on one connection.
const relogEvery = time.Second

// admission is how far a client has got with its login, and how long that is good for. All but
// in belongs to the connection's reader.
type admission struct {
	exchange  login.Exchange        // under way
	mechanism string                // of it, or of the last one
	bare      bool                  // its messages come without requests around them
	refused   bool                  // it has failed: nothing more is answered
	noted     bool                  // the logs know that it has failed
	asked     bool                  // something else than how to log in was asked
	began     time.Time             // when the last login began on a connection that had one
	until     time.Time             // when the login ends; zero: with the connection
	among     *logins.Roster[*Conn] // knows the connection under user; nil: it is not of a user of the cluster
	user      string
	in        atomic.Bool // the client has logged in
}

// IsStranger reports whether the client has yet to log in. It may be called at any time.
func (c *Conn) IsStranger() bool {
	return c.Login && !c.admission.in.Load() && c.peer.Load() == nil
}

// IsBare reports whether the next frame is a message of a login without a request around it, as
// clients send that know SaslHandshake only in version 0. It is for the reader.
func (c *Conn) IsBare() bool { return c.admission.bare }

// loginKeys are what a client may ask before it has logged in.
var loginKeys = []kafka.APIKey{wire.KeyApiVersions, wire.KeySASLHandshake, wire.KeySASLAuthenticate}

// strangersLimits is the largest frame of a client that has not logged in.
func (a *API) strangersLimits(c *Conn, key kafka.APIKey) (frameMax, decodeFactor int) {
	if !c.IsBare() && !slices.Contains(loginKeys, key) {
		return 0, 1
	}
	return a.login(c).MessageMax, 2
}

// login is how the clients of a listener log in.
func (a *API) login(c *Conn) config.Login { return a.o.Broker.Settings().Login(c.Listener) }

// admit lets a request through, or returns the end of its connection. What was asked before is
// answered first: a login that ends stops no write that has begun.
func (a *API) admit(r *Request) *Reply {
	c, key := r.Conn, r.Header.Key
	s := &c.admission
	if _, broker := c.Peer(); broker {
		return nil
	}
	switch {
	case s.refused:
		return dropReply()
	case r.bare, slices.Contains(loginKeys, key):
		return nil
	case c.IsStranger():
		a.complain(r, kafka.ErrSaslAuthenticationFailed, "",
			"clients have to log in on listener "+c.Listener+": set security.protocol and sasl.mechanism in the client")
		return r.drop("the client has not logged in")
	case !s.until.IsZero() && !r.Received.Before(s.until):
		a.stats.LoginsExpired.Add(1)
		return r.drop("its login has expired, and the client did not log in again", "principal", c.Principal)
	}
	s.asked = true
	return nil
}

// mechanisms are those that a client may use on its connection now.
func (a *API) mechanisms(c *Conn) []string {
	if c.Login && !c.OnlyProof {
		return a.login(c).Mechanisms
	}
	return nil
}

// exchange begins a login, nil if the mechanism is not for this connection.
func (a *API) exchange(c *Conn, mechanism string) login.Exchange {
	if mechanism == auth.OperatorMechanism && a.o.Operator != nil {
		return operatorLogin{a.o.Operator(c.Listener, auth.ConnectionOf(c.Client, c.Local))}
	}
	if !slices.Contains(a.mechanisms(c), mechanism) {
		return nil
	}
	return a.logins.Exchange(a.loginClient(c), mechanism)
}

// loginClient is a connection as its logins see it.
func (a *API) loginClient(c *Conn) logins.Client {
	return logins.Client{Listener: c.Listener, Host: c.Host(), Gone: c.Gone, Settings: func() config.Login { return a.login(c) }}
}

// operatorLogin is the login of somebody who can read the broker's secret. It is for every
// listener, and not among the mechanisms that clients are offered.
type operatorLogin struct{ *auth.OperatorServer }

// Step implements login.Exchange.
func (o operatorLogin) Step(message []byte) (reply []byte, done bool, err error) {
	if reply, done, err = o.OperatorServer.Step(message); err != nil {
		err = &login.RefusedError{Say: err.Error(), Why: "an operator's login with the broker's secret: " + err.Error()}
	}
	return reply, done, err
}

// Who implements login.Exchange.
func (operatorLogin) Who() login.Identity { return login.Identity{Principal: kafka.Operator} }

// IsOperator reports whether an operator has logged in. It may be called at any time.
func (c *Conn) IsOperator() bool { return c.admission.in.Load() && c.Principal == kafka.Operator }

// IsLocal reports whether the client is on this machine.
func (c *Conn) IsLocal() bool { return auth.ConnectionOf(c.Client, c.Local).IsLocal() }

// errAway ends a login whose client is gone.
var errAway = errors.New("the client has gone")

// step hands a message to the login under way. It waits for its turn: nothing else is asked on
// the connection meanwhile, and what was asked before is answered.
func (a *API) step(r *Request, message []byte) (reply []byte, done bool, err error) {
	c, s := r.Conn, &r.Conn.admission
	if !a.logins.Enter(s.mechanism, c.Gone) {
		return nil, false, errAway
	}
	defer a.logins.Leave(s.mechanism)
	reply, done, err = s.exchange.Step(message)
	if b, ok := s.exchange.(*login.Bearer); ok && err == nil && !done {
		a.noteFailed(r, b.Refused())
		s.noted = true
	}
	if err != nil || !done {
		return reply, false, err
	}
	who := s.exchange.Who()
	if s.in.Load() && who.Principal != c.Principal {
		return nil, false, &login.RefusedError{Say: fmt.Sprintf("Cannot change principals during re-authentication from %s: %s",
			c.Principal, who.Principal),
			Why: "the client logged in again as somebody else"}
	}
	if proved := who.Credential; proved != nil && !a.logins.IsWritten(c.Listener, proved) {
		if err := a.loggedIn.Add(c, (*meta.Credential)(proved), a.o.Quorum.Image); err != nil {
			return nil, false, err
		}
		s.among, s.user = &a.loggedIn, proved.User
	}
	s.exchange, s.bare = nil, false
	s.until = until(a.o.Clock.Now(), a.login(c).Lifetimes[s.mechanism], who.Until)
	if !s.in.Load() { // other goroutines read it from now on
		c.Principal = who.Principal
		s.in.Store(true)
	}
	a.stats.Logins.Add(1)
	return reply, true, nil
}

// until is when a login ends: after its lifetime, or with what proved it. Zero: neither.
func until(now time.Time, lifetime time.Duration, proof time.Time) time.Time {
	if lifetime == 0 {
		return proof
	}
	if end := now.Add(lifetime); proof.IsZero() || end.Before(proof) {
		return end
	}
	return proof
}

// refuse ends a connection with the answer to a failed login, which is held back for a while.
func (a *API) refuse(r *Request, reply *Reply, err error) (*Reply, Pending) {
	a.fail(r)
	r.Conn.admission.refused = true
	refused, ok := errors.AsType[*login.RefusedError](err)
	if !r.Conn.admission.noted {
		a.noteFailed(r, refused)
	}
	if ok && refused.Limited {
		reply.Release()
		reply = dropReply()
	}
	delay := a.login(r.Conn).FailureDelay
	if ok && refused.Wrong {
		delay = max(delay, a.logins.Hold(r.Conn.Host(), refused.User))
	}
	reply.Because("its login has failed").MakeLast()
	return nil, &verdict{reply: reply, at: r.Received.Add(delay)}
}

// noteFailed counts a failed login, and tells the logs why, if that is known.
func (a *API) noteFailed(r *Request, refused *login.RefusedError) {
	a.stats.LoginsFailed.Add(1)
	if refused == nil {
		return
	}
	why := refused.Why
	if refused.User != "" {
		why += fmt.Sprintf(" (user %q)", refused.User)
	}
	a.complain(r, kafka.ErrSaslAuthenticationFailed, "", why)
	a.o.Audit.LoginFailed(failedLogin(r.caller(), r.Conn.admission.mechanism, refused))
}

// verdict is the answer to a failed login.
type verdict struct {
	reply *Reply
	at    time.Time
}

// Finish implements Pending.
func (v *verdict) Finish(expired bool) (*Reply, bool) {
	if expired {
		return v.reply, true
	}
	return nil, false
}

// Deadline implements Pending.
func (v *verdict) Deadline() time.Time { return v.at }

// Abandon implements Pending.
func (v *verdict) Abandon() { v.reply.Release() }

// Holds implements Pending.
func (v *verdict) Holds() bool { return false }

// Idle implements Pending.
func (v *verdict) Idle() bool { return true }

// leave forgets a connection that has ended.
func (s *admission) leave(c *Conn) {
	if s.among != nil {
		s.among.Remove(c, s.user)
	}
}

// UsersChanged ends the connections of users that an entry of the metadata has deleted. It never
// waits.
func (a *API) UsersChanged(image *meta.Image) {
	found := a.loggedIn.Orphans(image)
	if len(found) == 0 {
		return
	}
	a.o.Clock.AfterFunc(0, func() {
		for c, user := range found {
			c.End("its user was deleted", "principal", kafka.Principal("User:"+user))
		}
	})
}
