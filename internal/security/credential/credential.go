// Package credential is what the cluster stores of a user's password. The metadata keeps it, and package login checks
// passwords against it.
package credential

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Mechanism is a way to prove a password. The numbers are the protocol's.
type Mechanism int8

// The mechanisms.
const (
	SCRAMSHA256 Mechanism = 1
	SCRAMSHA512 Mechanism = 2
)

// String is the mechanism's name in SASL.
func (m Mechanism) String() string {
	switch m {
	case SCRAMSHA256:
		return kafka.ScramSHA256
	case SCRAMSHA512:
		return kafka.ScramSHA512
	}
	return fmt.Sprintf("mechanism %d", int8(m))
}

// Credential is what a password is checked against (RFC 5802). A user has one for each
// mechanism. It never holds the password.
type Credential struct {
	User       string
	Mechanism  Mechanism
	Iterations int
	Salt       []byte
	StoredKey  []byte
	ServerKey  []byte
}

// String leaves out what would help to guess the password.
func (c *Credential) String() string {
	return fmt.Sprintf("%s of user %q, %d iterations", c.Mechanism, c.User, c.Iterations)
}

// GoString is String: %#v prints no key either.
func (c *Credential) GoString() string { return c.String() }
