package login

import (
	"errors"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/credential"
)

// Exchange is the server side of one SASL authentication in progress.
type Exchange interface {
	// Step processes the client's next message and returns the reply. Once `done` is true, Identity returns the
	// authenticated client. Step must not be called again after an error.
	Step(message []byte) (reply []byte, done bool, err error)
	// Identity returns the authenticated client. The result is valid only after Step has reported done.
	Identity() Identity
}

// Identity describes an authenticated client.
type Identity struct {
	Principal kafka.Principal
	// DisplayName is the readable name in the client's token, if any. Users can often edit it, so it must decide nothing.
	DisplayName string
	// Groups holds the groups from the client's token. A client without a token is in no group.
	Groups access.UserGroups
	// Expires is when the client's token expires. The zero time means no expiry.
	Expires time.Time
	// Credential is the stored SCRAM credential that the password was verified against. It is nil for a token and
	// for a PLAIN password from the JAAS configuration.
	Credential *credential.Credential
}

// RefusedError is the error that ends a failed authentication.
type RefusedError struct {
	// ClientMessage is the error message for the client. It is the same for an unknown user and for a wrong
	// password. If it is empty, the client learns only that authentication failed.
	ClientMessage string
	// Why is the reason for the broker's log. It contains no secret and nothing that helps to guess a secret.
	Why string
	// Limited is true if the password was not checked because of too many failed attempts.
	Limited bool
	// Replayed is true if a Kerberos authenticator was used before.
	Replayed bool
	// WrongPassword is true if the password was checked and was wrong, which counts as a failed attempt.
	WrongPassword bool
	// User is the unverified user name that the client claimed, or empty if the exchange did not get that far.
	User string
}

// Error implements error.
func (r *RefusedError) Error() string { return r.Why }

// errFinished is returned for a message that arrives after the SASL exchange has ended.
var errFinished = errors.New("the login is over")

// Users gives a PLAIN or SCRAM exchange access to the credentials and to the rate limit for failed attempts.
type Users struct {
	// Credential returns the user's SCRAM credential for the mechanism, or nil if there is none.
	Credential func(user string, m credential.Mechanism) *credential.Credential
	// Decoy supplies fake credentials for users that do not exist.
	Decoy Decoy
	// Passwords holds the PLAIN passwords from the broker's configuration, by user name.
	Passwords map[string]string
	// Cache remembers PLAIN passwords that were verified before. Nil disables caching.
	Cache interface {
		Knows(c *credential.Credential, password []byte) bool
		Learn(c *credential.Credential, password []byte)
	}
	// Guard rate-limits password attempts. Nil disables the limit.
	Guard Guard
}

// Guard rate-limits password attempts, to slow down guessing.
type Guard interface {
	// Begin reports whether a password attempt for the user is allowed. An allowed attempt counts as failed until
	// Succeeded is called.
	Begin(user string) bool
	// Succeeded records that the password of the current attempt was correct.
	Succeeded(user string)
}

// checkPassword calls isRight to verify a password, unless the Guard's rate limit forbids the attempt. It returns a
// *RefusedError if the attempt is forbidden or the password is wrong.
func (u *Users) checkPassword(user string, isRight func() bool) error {
	if u.Guard != nil && !u.Guard.Begin(user) {
		return &RefusedError{User: user, Limited: true, Why: "too many failed logins of this user from this address; further ones are " +
			"not looked at for some seconds"}
	}
	if !isRight() {
		return &RefusedError{User: user, WrongPassword: true, Why: "unknown user or wrong password"}
	}
	if u.Guard != nil {
		u.Guard.Succeeded(user)
	}
	return nil
}

// principalOf returns the principal "User:NAME" for a user name.
func principalOf(name string) kafka.Principal { return kafka.Principal("User:" + name) }
