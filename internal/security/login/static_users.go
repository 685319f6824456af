package login

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"fmt"

	"holdfast/internal/security/credential"
)

// StaticUsers holds SCRAM credentials for users whose passwords are in the broker's configuration rather than in
// the cluster metadata.
type StaticUsers map[staticUserKey]*credential.Credential

type staticUserKey struct {
	user      string
	mechanism credential.Mechanism
}

// NewStaticUsers derives SCRAM credentials from the passwords, which takes some milliseconds per user. It uses the
// salts and iteration counts that a Decoy with `key` would generate, so that these do not reveal which users exist.
func NewStaticUsers(key [32]byte, passwords map[string]string) (StaticUsers, error) {
	w, decoy := StaticUsers{}, Decoy{Key: key}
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
			w[staticUserKey{name, m}] = c
		}
	}
	return w, nil
}

// Credential returns the user's credential for the mechanism, or nil if the user is not configured.
func (w StaticUsers) Credential(user string, m credential.Mechanism) *credential.Credential {
	return w[staticUserKey{user, m}]
}
