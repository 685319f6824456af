// Package logins has what the logins of one broker share: who may compute now, how often a password may be guessed,
// the passwords that were right, and the connections of each user.
//
// What it is not: the mechanisms and their rules are in package login, and the requests that carry them in package api.
package logins

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/credential"
	"holdfast/internal/security/login"
)

// Options are what logins are made of.
type Options struct {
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

// Logins are what all logins of a broker share. They are safe for concurrent use.
type Logins struct {
	o     Options
	clock clock.Clock
	image func() *meta.Image

	plain turns // passwords, which cost milliseconds
	scram turns // proofs, which cost microseconds, and wait for no password
	mu    sync.Mutex
	known *login.Memory
	tries login.Tries
	decoy login.Decoy
	liked time.Time // when decoy was made like the credentials that there are
}

// New makes the logins of a broker. image returns the metadata in force, and never waits.
func New(o Options, c clock.Clock, image func() *meta.Image) *Logins {
	var key [32]byte
	o.Rand.Read(key[:])
	return &Logins{o: o, clock: c, image: image, known: login.NewMemory(key), decoy: login.Decoy{Key: o.Key},
		plain: make(turns, min(max(1, runtime.GOMAXPROCS(0)/loginShare), turnsMax)), scram: make(turns, turnsMax)}
}

// Client is who logs in.
type Client struct {
	Listener, Host string
	// Settings are those of the listener at this moment.
	Settings func() config.Login
	// Gone is closed when the connection is.
	Gone <-chan struct{}
}

// Exchange begins a login, nil if there is no such mechanism.
func (l *Logins) Exchange(c Client, mechanism string) login.Exchange {
	switch mechanism {
	case kafka.ScramSHA256:
		return login.NewSCRAM(l.withWritten(l.Users(c), c.Listener), meta.SCRAMSHA256, l.nonce())
	case kafka.ScramSHA512:
		return login.NewSCRAM(l.withWritten(l.Users(c), c.Listener), meta.SCRAMSHA512, l.nonce())
	case kafka.Plain:
		return login.NewPlain(l.Users(c))
	case kafka.OAuthBearer:
		return login.NewBearer(func(token string) (login.Identity, error) { return l.Judge(c, token) })
	}
	return nil
}

func (l *Logins) nonce() string {
	var b [18]byte
	l.o.Rand.Read(b[:])
	return fmt.Sprintf("%x", b)
}

// Judge says who a token is for. A key that is not known may be new.
func (l *Logins) Judge(c Client, token string) (login.Identity, error) {
	t, keys := c.Settings().Tokens, l.o.TokenKeys(c.Listener)
	rules := login.TokenRules{Audiences: t.Audiences, Issuer: t.Issuer, UserClaim: t.UserClaim, Skew: t.Skew}
	who, err := rules.Judge(token, keys.Now(), l.clock.Now())
	if errors.Is(err, login.ErrUnknownKey) {
		return rules.Judge(token, keys.Newer(c.Gone), l.clock.Now())
	}
	return who, err
}

// Users are what the passwords of a client are checked against.
func (l *Logins) Users(c Client) login.Users {
	return login.Users{
		Credential: func(user string, m meta.Mechanism) *credential.Credential {
			return l.image().Credential(user, m).Stored()
		},
		Decoy:     l.decoyNow(),
		Passwords: c.Settings().Passwords,
		Known:     known{l},
		Guard:     guard{l, c.Host},
	}
}

// IsWritten reports whether a credential is one of Options.Written, and so not of a user of the cluster.
func (l *Logins) IsWritten(listener string, c *credential.Credential) bool {
	return c == l.o.Written[listener].Credential(c.User, c.Mechanism)
}

// Hold is how long the answer to a wrong password waits.
func (l *Logins) Hold(host, user string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tries.Hold(host, user, l.clock.Now())
}

// withWritten adds the users that variables name for a listener. A user of the cluster outranks one of the same name,
// so that `holdfast user` can replace a password.
func (l *Logins) withWritten(users login.Users, listener string) login.Users {
	stored := users.Credential
	users.Credential = func(user string, m meta.Mechanism) *credential.Credential {
		if stored(user, meta.SCRAMSHA256) != nil || stored(user, meta.SCRAMSHA512) != nil {
			return stored(user, m)
		}
		return l.o.Written[listener].Credential(user, m)
	}
	return users
}

// decoyEvery is how often decoys are made like the credentials that there are.
const decoyEvery = time.Minute

func (l *Logins) decoyNow() login.Decoy {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := l.clock.Now(); l.liked.IsZero() || now.Sub(l.liked) >= decoyEvery {
		l.liked = now
		var all []*credential.Credential
		for _, c := range l.image().Credentials() {
			all = append(all, c.Stored())
		}
		l.decoy.Like(all)
	}
	return l.decoy
}

// known remembers right passwords for all connections.
type known struct{ l *Logins }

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
	l    *Logins
	host string
}

// Begin implements login.Guard.
func (g guard) Begin(user string) bool {
	l := g.l
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.tries.Begin(g.host, user, l.clock.Now())
	return ok
}

// Succeeded implements login.Guard.
func (g guard) Succeeded(user string) {
	l := g.l
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tries.Succeeded(g.host, user, l.clock.Now())
}
