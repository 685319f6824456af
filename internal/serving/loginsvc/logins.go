// Package loginsvc holds the authentication state that all connections of a broker share: the limit on concurrent
// password checks, the rate limit on password guesses, the cache of verified passwords, and the connections of each
// user.
//
// Package api calls it when it handles SASL requests. The SASL mechanisms themselves are in package login.
package loginsvc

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

// Options holds the dependencies of Logins.
type Options struct {
	Rand interface{ Read([]byte) }
	// Key is a secret that only the cluster's brokers know. Decoy credentials for unknown users are derived from
	// it.
	Key [32]byte
	// TokenKeys returns the token signing keys for a listener with OAUTHBEARER.
	TokenKeys func(listener string) TokenKeys
	// Kerberos starts the login of a client on a listener with GSSAPI.
	Kerberos func(listener string) login.Exchange
	// StaticUsers holds the SCRAM users that this broker's environment variables define, by listener.
	StaticUsers map[string]login.StaticUsers
}

// TokenKeys provides the public keys with which a listener verifies OAUTHBEARER tokens.
type TokenKeys interface {
	// Current returns the cached keys. It never blocks.
	Current() login.KeySet
	// Refetch refreshes the keys from the identity provider, if a refresh is warranted, and returns the current keys.
	Refetch(gone <-chan struct{}) login.KeySet
}

// Logins holds the state that all authentications on a broker share. It is safe for concurrent use.
type Logins struct {
	o     Options
	clock clock.Clock
	image func() *meta.Image

	plain        slots // Limits concurrent PLAIN checks, which take milliseconds.
	scram        slots // Limits concurrent SCRAM and GSSAPI checks, which are fast and must not wait behind PLAIN checks.
	mu           sync.Mutex
	known        *login.PasswordCache
	tries        login.AttemptLimiter
	decoy        login.Decoy
	decoyUpdated time.Time // When the decoy's parameters were last matched to the real credentials.
}

// New creates the authentication state of a broker. The function `image` must return the current metadata without
// blocking.
func New(o Options, c clock.Clock, image func() *meta.Image) *Logins {
	var key [32]byte
	o.Rand.Read(key[:])
	return &Logins{o: o, clock: c, image: image, known: login.NewPasswordCache(key), decoy: login.Decoy{Key: o.Key},
		plain: make(slots, min(max(1, runtime.GOMAXPROCS(0)/cpuDivisor), slotsMax)), scram: make(slots, slotsMax)}
}

// Client describes the connection that is authenticating.
type Client struct {
	Listener, Host string
	// Settings returns the listener's current SASL settings.
	Settings func() config.Login
	// Gone is closed when the connection closes.
	Gone <-chan struct{}
}

// Exchange starts a SASL exchange. It returns nil for an unknown mechanism.
func (l *Logins) Exchange(c Client, mechanism string) login.Exchange {
	switch mechanism {
	case kafka.ScramSHA256:
		return login.NewSCRAM(l.withStaticUsers(l.Users(c), c.Listener), meta.SCRAMSHA256, l.nonce())
	case kafka.ScramSHA512:
		return login.NewSCRAM(l.withStaticUsers(l.Users(c), c.Listener), meta.SCRAMSHA512, l.nonce())
	case kafka.Plain:
		return login.NewPlain(l.Users(c))
	case kafka.GSSAPI:
		return l.o.Kerberos(c.Listener)
	case kafka.OAuthBearer:
		return login.NewBearer(func(token string) (login.Identity, error) { return l.ValidateToken(c, token) })
	}
	return nil
}

func (l *Logins) nonce() string {
	var b [18]byte
	l.o.Rand.Read(b[:])
	return fmt.Sprintf("%x", b)
}

// ValidateToken verifies an OAUTHBEARER token and returns its identity. If the signing key is unknown, it refreshes
// the keys and tries once more.
func (l *Logins) ValidateToken(c Client, token string) (login.Identity, error) {
	return l.validate(c, login.ListenerRules(c.Settings().Tokens), token)
}

// ValidateConsoleToken is like ValidateToken, for a token that the console has received from the identity provider.
func (l *Logins) ValidateConsoleToken(c Client, console *config.ConsoleOIDC, token string) (login.Identity, error) {
	rules := login.ListenerRules(c.Settings().Tokens)
	return l.validate(c, rules.ForConsole(console), token)
}

func (l *Logins) validate(c Client, rules login.TokenRules, token string) (login.Identity, error) {
	keys := l.o.TokenKeys(c.Listener)
	who, err := rules.Validate(token, keys.Current(), l.clock.Now())
	if errors.Is(err, login.ErrUnknownKey) {
		return rules.Validate(token, keys.Refetch(c.Gone), l.clock.Now())
	}
	return who, err
}

// Users returns the credentials, password cache and rate limiter with which the client's password is checked.
func (l *Logins) Users(c Client) login.Users {
	return login.Users{
		Credential: func(user string, m meta.Mechanism) *credential.Credential {
			return l.image().Credential(user, m).Stored()
		},
		Decoy:     l.decoyNow(),
		Passwords: c.Settings().Passwords,
		Cache:     passwordCache{l},
		Guard:     guard{l, c.Host},
	}
}

// IsStatic reports whether a credential comes from Options.StaticUsers instead of the cluster metadata.
func (l *Logins) IsStatic(listener string, c *credential.Credential) bool {
	return c == l.o.StaticUsers[listener].Credential(c.User, c.Mechanism)
}

// HasCredential reports whether the user has a SCRAM credential in the metadata, or among the listener's static users.
func (l *Logins) HasCredential(listener, user string) bool {
	image := l.image()
	return image.Credential(user, meta.SCRAMSHA256) != nil || image.Credential(user, meta.SCRAMSHA512) != nil ||
		l.o.StaticUsers[listener].Credential(user, meta.SCRAMSHA256) != nil
}

// FailureDelay returns how long to delay the response to a wrong password for this host and user.
func (l *Logins) FailureDelay(host, user string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tries.FailureDelay(host, user, l.clock.Now())
}

// withStaticUsers adds the listener's users from environment variables to `users`. A user in the cluster metadata
// overrides a static user of the same name, so that `holdfast user` can replace the password.
func (l *Logins) withStaticUsers(users login.Users, listener string) login.Users {
	stored := users.Credential
	users.Credential = func(user string, m meta.Mechanism) *credential.Credential {
		if stored(user, meta.SCRAMSHA256) != nil || stored(user, meta.SCRAMSHA512) != nil {
			return stored(user, m)
		}
		return l.o.StaticUsers[listener].Credential(user, m)
	}
	return users
}

// decoyEvery is how often the decoy credentials for unknown users are adjusted to resemble the real credentials.
const decoyEvery = time.Minute

func (l *Logins) decoyNow() login.Decoy {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := l.clock.Now(); l.decoyUpdated.IsZero() || now.Sub(l.decoyUpdated) >= decoyEvery {
		l.decoyUpdated = now
		var all []*credential.Credential
		for _, c := range l.image().Credentials() {
			all = append(all, c.Stored())
		}
		l.decoy.Imitate(all)
	}
	return l.decoy
}

// passwordCache gives all connections synchronized access to the cache of verified passwords.
type passwordCache struct{ l *Logins }

// Knows reports whether this password was verified for the credential before.
func (k passwordCache) Knows(c *credential.Credential, password []byte) bool {
	k.l.mu.Lock()
	defer k.l.mu.Unlock()
	return k.l.known.Knows(c, password)
}

// Learn records that the password is correct for the credential.
func (k passwordCache) Learn(c *credential.Credential, password []byte) {
	k.l.mu.Lock()
	defer k.l.mu.Unlock()
	k.l.known.Learn(c, password)
}

// guard rate-limits password attempts from one host.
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
