// Package credential defines the SCRAM credential that the cluster stores in place of a user's password. The
// cluster metadata holds the credentials, and package login verifies passwords against them.
package credential

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Mechanism is a SCRAM mechanism. The values are the codes of the Kafka protocol.
type Mechanism int8

// These are the supported SCRAM mechanisms.
const (
	SCRAMSHA256 Mechanism = 1
	SCRAMSHA512 Mechanism = 2
)

// String returns the mechanism's SASL name, such as SCRAM-SHA-256.
func (m Mechanism) String() string {
	switch m {
	case SCRAMSHA256:
		return kafka.ScramSHA256
	case SCRAMSHA512:
		return kafka.ScramSHA512
	}
	return fmt.Sprintf("mechanism %d", int8(m))
}

// Credential is a stored SCRAM credential (RFC 5802), against which a password is verified. A user has at most one
// for each mechanism. A Credential never contains the password itself.
type Credential struct {
	User       string
	Mechanism  Mechanism
	Iterations int
	Salt       []byte
	StoredKey  []byte
	ServerKey  []byte
}

// String describes the credential without the salt and the keys, which would help to guess the password.
func (c *Credential) String() string {
	return fmt.Sprintf("%s of user %q, %d iterations", c.Mechanism, c.User, c.Iterations)
}

// GoString returns the same text as String, so that %#v does not print the keys.
func (c *Credential) GoString() string { return c.String() }
