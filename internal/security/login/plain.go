package login

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"slices"
	"unicode/utf8"

	"holdfast/internal/security/credential"
)

// PlainLogin is the server side of one SASL PLAIN authentication (RFC 4616), in which the client sends its
// password. Step may take some milliseconds of CPU time to hash the password.
type PlainLogin struct {
	users    Users
	name     string
	finished bool
	proved   *credential.Credential
	matches  func(*credential.Credential, []byte) bool // matches is passwordMatches, except in tests.

	matchesOnlyOne bool // matchesOnlyOne is true if the password fits one of the user's two credentials.
}

// NewPlain starts a SASL PLAIN authentication.
func NewPlain(users Users) *PlainLogin { return &PlainLogin{users: users, matches: passwordMatches} }

// wrongPassword is the error message that a client gets for both a wrong password and an unknown user.
const wrongPassword = "Authentication failed: Invalid username or password"

// Step implements Exchange.
func (p *PlainLogin) Step(message []byte) (reply []byte, done bool, err error) {
	if p.finished {
		return nil, false, errFinished
	}
	p.finished = true
	parts := bytes.Split(message, []byte{0})
	if len(parts) != 3 || !utf8.Valid(message) {
		return nil, false, &RefusedError{ClientMessage: "Invalid SASL/PLAIN response: expected an authorization id, a user and a password",
			Why: "the message is not one of PLAIN"}
	}
	as, name, password := string(parts[0]), string(parts[1]), parts[2]
	if len(name) > userMax {
		return nil, false, &RefusedError{ClientMessage: wrongPassword, Why: "the name of the user is too long"}
	}
	p.name = name
	switch {
	case name == "":
		return nil, false, &RefusedError{ClientMessage: "Authentication failed: username not specified", Why: "the client sent no user"}
	case len(password) == 0:
		return nil, false, &RefusedError{User: name, ClientMessage: "Authentication failed: password not specified",
			Why: "the client sent no password"}
	}
	if err := p.users.checkPassword(name, func() bool { return p.verifyPassword(name, password) }); err != nil {
		if refused, ok := errors.AsType[*RefusedError](err); ok {
			refused.ClientMessage = wrongPassword
			if p.matchesOnlyOne {
				refused.Why = "the password matches only one of the user's two SCRAM credentials, and PLAIN needs both: " +
					"set one password for both with `holdfast user alter`"
			}
		}
		return nil, false, err
	}
	if as != "" && as != name {
		return nil, false, otherAuthorizationID(name)
	}
	return []byte{}, true, nil
}

// verifyPassword reports whether the password is correct for the user. It must match every credential of the user, because
// a tool may have replaced only one, and nothing says which is newer. Every refusal hashes the password once with each
// SCRAM mechanism, so timing does not reveal which users exist, whichever mechanism they have.
func (p *PlainLogin) verifyPassword(name string, password []byte) bool {
	written, isWritten := p.users.Passwords[name]
	if isWritten {
		given, want := sha256.Sum256(password), sha256.Sum256([]byte(written))
		if subtle.ConstantTimeCompare(given[:], want[:]) == 1 {
			return true
		}
	}
	var own []*credential.Credential
	var lacking []credential.Mechanism
	for _, m := range []credential.Mechanism{credential.SCRAMSHA256, credential.SCRAMSHA512} {
		if c := p.users.Credential(name, m); c != nil && !isWritten {
			own = append(own, c)
		} else {
			lacking = append(lacking, m)
		}
	}
	if len(own) > 0 && p.isPasswordOf(own, password) {
		p.proved = own[0]
		return true
	}
	for _, m := range lacking {
		p.matches(p.users.Decoy.credential(name, m), password)
	}
	return false
}

// isPasswordOf checks a password against all of a user's credentials, and caches a correct one.
func (p *PlainLogin) isPasswordOf(own []*credential.Credential, password []byte) bool {
	cache := p.users.Cache
	if cache != nil && !slices.ContainsFunc(own, func(c *credential.Credential) bool { return !cache.Knows(c, password) }) {
		return true
	}
	matched := 0
	for _, c := range own {
		if p.matches(c, password) {
			matched++
		}
	}
	if matched < len(own) {
		p.matchesOnlyOne = matched > 0
		return false
	}
	if cache != nil {
		for _, c := range own {
			cache.Learn(c, password)
		}
	}
	return true
}

// passwordMatches reports whether the SCRAM credential c was derived from the password.
func passwordMatches(c *credential.Credential, password []byte) bool {
	h := hashOf(c.Mechanism)
	salted, err := pbkdf2.Key(h, string(password), c.Salt, c.Iterations, h().Size())
	if err != nil {
		return false
	}
	mac := hmac.New(h, salted)
	mac.Write([]byte("Client Key"))
	stored := h()
	stored.Write(mac.Sum(nil))
	return hmac.Equal(stored.Sum(nil), c.StoredKey)
}

// Identity implements Exchange.
func (p *PlainLogin) Identity() Identity {
	return Identity{Principal: principalOf(p.name), Credential: p.proved}
}
