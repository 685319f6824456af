package api

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/credential"
	"holdfast/internal/security/login"
)

// relogEvery is how often a client may log in again on one connection.
const relogEvery = time.Second

// admission is how far a client has got with its login, and how long that is good for. All but
// in belongs to the connection's reader.
type admission struct {
	exchange  login.Exchange // under way
	mechanism string         // of it, or of the last one
	bare      bool           // its messages come without requests around them
	refused   bool           // it has failed: nothing more is answered
	noted     bool           // the logs know that it has failed
	asked     bool           // something else than how to log in was asked
	began     time.Time      // when the last login began on a connection that had one
	until     time.Time      // when the login ends; zero: with the connection
	among     *loggedIn      // knows the connection under user; nil: it is not of a user of the cluster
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
	switch mechanism {
	case kafka.ScramSHA256:
		return login.NewSCRAM(a.logins.withWritten(a.users(c), c.Listener), meta.SCRAMSHA256, a.nonce())
	case kafka.ScramSHA512:
		return login.NewSCRAM(a.logins.withWritten(a.users(c), c.Listener), meta.SCRAMSHA512, a.nonce())
	case kafka.Plain:
		return login.NewPlain(a.users(c))
	case kafka.OAuthBearer:
		return login.NewBearer(func(token string) (login.Identity, error) { return a.judge(c, token) })
	}
	return nil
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

func (a *API) nonce() string {
	var b [18]byte
	a.o.Login.Rand.Read(b[:])
	return fmt.Sprintf("%x", b)
}

// users are what the passwords of a connection are checked against.
func (a *API) users(c *Conn) login.Users {
	return login.Users{
		Credential: func(user string, m meta.Mechanism) *credential.Credential {
			return a.o.Quorum.Image().Credential(user, m).Stored()
		},
		Decoy:     a.logins.decoyNow(a),
		Passwords: a.login(c).Passwords,
		Known:     known{a.logins},
		Guard:     guard{a, c.Host()},
	}
}

// LoginOptions are what logins are made of.
type LoginOptions struct {
	Rand interface{ Read([]byte) }
	// Key is known to the brokers of the cluster alone.
	Key [32]byte
	// TokenKeys returns the keys of a listener with OAUTHBEARER.
	TokenKeys func(listener string) TokenKeys
	// Written are the users of SCRAM that this broker's variables name, by listener.
	Written map[string]login.Written
}

// TokenKeys are the keys that sign the tokens of a listener's clients.
type TokenKeys interface {
	// Now returns the keys that are known. It never waits.
	Now() login.KeySet
	// Newer returns the keys after another look, if there is reason for one.
	Newer(gone <-chan struct{}) login.KeySet
}

// judge says who a token is for. A key that is not known may be new.
func (a *API) judge(c *Conn, token string) (login.Identity, error) {
	t, keys := a.login(c).Tokens, a.o.Login.TokenKeys(c.Listener)
	rules := login.TokenRules{Audiences: t.Audiences, Issuer: t.Issuer, UserClaim: t.UserClaim, Skew: t.Skew}
	who, err := rules.Judge(token, keys.Now(), a.o.Clock.Now())
	if errors.Is(err, login.ErrUnknownKey) {
		return rules.Judge(token, keys.Newer(c.Gone), a.o.Clock.Now())
	}
	return who, err
}

// errAway ends a login whose client is gone.
var errAway = errors.New("the client has gone")

// step hands a message to the login under way. It waits for its turn: nothing else is asked on
// the connection meanwhile, and what was asked before is answered.
func (a *API) step(r *Request, message []byte) (reply []byte, done bool, err error) {
	c, s := r.Conn, &r.Conn.admission
	if turns := a.logins.turnsOf(s.mechanism); turns != nil {
		if !turns.enter(c.Gone) {
			return nil, false, errAway
		}
		defer turns.leave()
	}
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
	if proved := who.Credential; proved != nil && proved != a.logins.written[c.Listener].Credential(proved.User, proved.Mechanism) {
		if err := a.logins.connections.add(c, (*meta.Credential)(who.Credential), a.o.Quorum.Image); err != nil {
			return nil, false, err
		}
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
		delay = max(delay, guard{a, r.Conn.Host()}.hold(refused.User))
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

// logins are what all logins of a broker share.
type logins struct {
	plain turns // passwords, which cost milliseconds
	scram turns // proofs, which cost microseconds, and wait for no password
	mu    sync.Mutex
	known *login.Memory
	tries login.Tries
	decoy login.Decoy
	liked time.Time // when decoy was made like the credentials that there are

	connections loggedIn
	written     map[string]login.Written // by listener; never changes
}

// withWritten adds the users that variables name for a listener. A user of the cluster outranks one of the same name,
// so that `holdfast user` can replace a password.
func (l *logins) withWritten(users login.Users, listener string) login.Users {
	stored := users.Credential
	users.Credential = func(user string, m meta.Mechanism) *credential.Credential {
		if stored(user, meta.SCRAMSHA256) != nil || stored(user, meta.SCRAMSHA512) != nil {
			return stored(user, m)
		}
		return l.written[listener].Credential(user, m)
	}
	return users
}

const (
	// loginShare is the part of the processor that passwords may take, one in so many: after a
	// restart all clients come back at once, and heartbeats must not wait.
	loginShare = 4
	// turnsMax is the most of either kind at once. What is being looked at counts as a wrong
	// password, and an address has ten of these for a user: its programs log in as one, all at once.
	turnsMax = 4
)

// turns bound how many logins compute at once. There is one in it for each that does.
type turns chan struct{}

// turnsOf is what a login with a mechanism has to wait for; nil: nothing. Looking at a token costs
// little, and may wait for the keys.
func (l *logins) turnsOf(mechanism string) turns {
	switch mechanism {
	case kafka.Plain:
		return l.plain
	case kafka.ScramSHA256, kafka.ScramSHA512:
		return l.scram
	}
	return nil
}

func newLogins(o LoginOptions) *logins {
	var key [32]byte
	o.Rand.Read(key[:])
	return &logins{plain: make(turns, min(max(1, runtime.GOMAXPROCS(0)/loginShare), turnsMax)), scram: make(turns, turnsMax),
		known: login.NewMemory(key), decoy: login.Decoy{Key: o.Key}, written: o.Written}
}

// enter waits for a turn. It is false when the client has gone meanwhile.
func (t turns) enter(gone <-chan struct{}) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-gone:
		return false
	}
}

func (t turns) leave() { <-t }

// decoyEvery is how often decoys are made like the credentials that there are.
const decoyEvery = time.Minute

func (l *logins) decoyNow(a *API) login.Decoy {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := a.o.Clock.Now(); l.liked.IsZero() || now.Sub(l.liked) >= decoyEvery {
		l.liked = now
		var all []*credential.Credential
		for _, c := range a.o.Quorum.Image().Credentials() {
			all = append(all, c.Stored())
		}
		l.decoy.Like(all)
	}
	return l.decoy
}

// known remembers right passwords for all connections.
type known struct{ l *logins }

// Knows reports whether a password was right before.
func (k known) Knows(c *credential.Credential, password []byte) bool {
	k.l.mu.Lock()
	defer k.l.mu.Unlock()
	return k.l.known.Knows(c, password)
}

// Learn remembers that a password was right.
func (k known) Learn(c *credential.Credential, password []byte) {
	k.l.mu.Lock()
	defer k.l.mu.Unlock()
	k.l.known.Learn(c, password)
}

// guard limits how often passwords may be guessed from one address.
type guard struct {
	a    *API
	host string
}

// Begin implements login.Guard.
func (g guard) Begin(user string) bool {
	l := g.a.logins
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.tries.Begin(g.host, user, g.a.o.Clock.Now())
	return ok
}

// hold is how long the answer to a wrong password waits.
func (g guard) hold(user string) time.Duration {
	l := g.a.logins
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tries.Hold(g.host, user, g.a.o.Clock.Now())
}

// Succeeded implements login.Guard.
func (g guard) Succeeded(user string) {
	l := g.a.logins
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tries.Succeeded(g.host, user, g.a.o.Clock.Now())
}
