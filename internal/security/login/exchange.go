package login

import (
	"errors"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/credential"
)

// Exchange is one login under way.
type Exchange interface {
	// Step takes the client's next message and returns the answer to it. Once done, Who says
	// who the client is. After an error nothing more may be asked.
	Step(message []byte) (reply []byte, done bool, err error)
	// Who is the client, once Step was done.
	Who() Identity
}

// Identity is who has logged in.
type Identity struct {
	Principal kafka.Principal
	// Until is when what proved it ends; zero: never.
	Until time.Time
	// Credential is what the password was checked against; nil: the user is not one of the cluster.
	Credential *credential.Credential
}

// RefusedError ends a login.
type RefusedError struct {
	// Say is for the client. It is the same whether the user does not exist or the password
	// is wrong. Empty: nothing but that it failed.
	Say string
	// Why is for the log. It holds no secret and nothing that helps to guess one.
	Why string
	// Limited: too many passwords were tried, and this one was not looked at.
	Limited bool
	// Wrong: the password was looked at, and counts as a failed try.
	Wrong bool
	// User is who the client said it is, as far as it came; nobody has proved it.
	User string
}

// Error implements error.
func (r *RefusedError) Error() string { return r.Why }

// errOver is about a message behind the end of an exchange.
var errOver = errors.New("the login is over")

// Users are what passwords are checked against.
type Users struct {
	// Credential returns a user's credential for a mechanism, nil if there is none.
	Credential func(user string, m credential.Mechanism) *credential.Credential
	// Decoy stands in for the credentials of users that do not exist.
	Decoy Decoy
	// Passwords are those that the configuration has for PLAIN, by user.
	Passwords map[string]string
	// Known remembers passwords that were right. Nil: nobody does.
	Known interface {
		Knows(c *credential.Credential, password []byte) bool
		Learn(c *credential.Credential, password []byte)
	}
	// Guard limits how often a password may be guessed. Nil: nobody does.
	Guard Guard
}

// Guard counts the passwords that are tried.
type Guard interface {
	// Begin asks whether one may be looked at, and counts it as wrong.
	Begin(user string) bool
	// Succeeded says that it was right.
	Succeeded(user string)
}

// compare asks the guard before it lets isRight look at a password.
func (u *Users) compare(user string, isRight func() bool) error {
	if u.Guard != nil && !u.Guard.Begin(user) {
		return &RefusedError{User: user, Limited: true, Why: "too many failed logins of this user from this address; further ones are " +
			"not looked at for some seconds"}
	}
	if !isRight() {
		return &RefusedError{User: user, Wrong: true, Why: "unknown user or wrong password"}
	}
	if u.Guard != nil {
		u.Guard.Succeeded(user)
	}
	return nil
}

// user is the principal of a name.
func user(name string) kafka.Principal { return kafka.Principal("User:" + name) }
