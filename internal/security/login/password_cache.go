package login

import (
	"crypto/hmac"
	"crypto/sha256"

	"holdfast/internal/security/credential"
)

// PasswordCache remembers PLAIN passwords that have been verified. Verifying a password takes milliseconds, and
// after a restart all clients reconnect at once, mostly as the same few users.
//
// The cache holds no passwords, only HMACs under a key that is generated at each start. Entries need no
// invalidation, because a changed credential yields different HMACs. The cache is not safe for concurrent use.
type PasswordCache struct {
	key   [32]byte
	known map[[32]byte]struct{}
}

// passwordCacheMax is the maximum number of entries in a PasswordCache.
const passwordCacheMax = 10_000

// NewPasswordCache returns an empty cache. The HMAC key must be random.
func NewPasswordCache(key [32]byte) *PasswordCache {
	return &PasswordCache{key: key, known: make(map[[32]byte]struct{})}
}

// sum returns the cache key for a password and a credential: an HMAC over both.
func (m *PasswordCache) sum(c *credential.Credential, password []byte) (sum [32]byte) {
	inner := sha256.Sum256(password)
	mac := hmac.New(sha256.New, m.key[:])
	mac.Write(inner[:]) // The input is unambiguous, because this hash has a fixed length, as StoredKey has for each mechanism.
	mac.Write(c.StoredKey)
	mac.Write(c.Salt)
	copy(sum[:], mac.Sum(nil))
	return sum
}

// Knows reports whether the password has been verified against this credential before.
func (m *PasswordCache) Knows(c *credential.Credential, password []byte) bool {
	_, ok := m.known[m.sum(c, password)]
	return ok
}

// Learn adds a verified password to the cache. If the cache is full, it is cleared first.
func (m *PasswordCache) Learn(c *credential.Credential, password []byte) {
	if len(m.known) >= passwordCacheMax {
		clear(m.known)
	}
	m.known[m.sum(c, password)] = struct{}{}
}
