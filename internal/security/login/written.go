package login

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"fmt"

	"holdfast/internal/security/credential"
)

// Written are the credentials of users whose passwords stand in a broker's settings, and not in the metadata.
type Written map[writtenFor]*credential.Credential

type writtenFor struct {
	user      string
	mechanism credential.Mechanism
}

// NewWritten computes for some milliseconds for each user. Salts and iterations are those of the decoys of key, so
// that they do not show who exists.
func NewWritten(key [32]byte, passwords map[string]string) (Written, error) {
	w, decoy := Written{}, Decoy{Key: key}
	for name, password := range passwords {
		for _, m := range []credential.Mechanism{credential.SCRAMSHA256, credential.SCRAMSHA512} {
			c, h := decoy.credential(name, m), hashOf(m)
			salted, err := pbkdf2.Key(h, password, c.Salt, c.Iterations, h().Size())
			if err != nil {
				return nil, fmt.Errorf("the password of user %q: %w", name, err)
			}
			client, server, stored := hmac.New(h, salted), hmac.New(h, salted), h()
			client.Write([]byte("Client Key"))
			server.Write([]byte("Server Key"))
			stored.Write(client.Sum(nil))
			c.StoredKey, c.ServerKey = stored.Sum(nil), server.Sum(nil)
			w[writtenFor{name, m}] = c
		}
	}
	return w, nil
}

// Credential is nil for a user who is not among them.
func (w Written) Credential(user string, m credential.Mechanism) *credential.Credential {
	return w[writtenFor{user, m}]
}
