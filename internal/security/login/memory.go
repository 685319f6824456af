package login

import (
	"crypto/hmac"
	"crypto/sha256"

	"holdfast/internal/security/credential"
)

// Memory knows passwords that were right. To compare one with a credential takes milliseconds, and
// after a restart all clients come back at once, most of them as one of a few users. It holds no
// password, only hashes with a key that is drawn at each start, and forgets nothing wrong: a new
// credential has other hashes. The caller serialises.
type Memory struct {
	key   [32]byte
	known map[[32]byte]struct{}
}

// memoryMax is how many passwords are known.
const memoryMax = 10_000

// NewMemory makes one that knows nothing. The key is random.
func NewMemory(key [32]byte) *Memory { return &Memory{key: key, known: make(map[[32]byte]struct{})} }

// sum is the hash of a password for a credential.
func (m *Memory) sum(c *credential.Credential, password []byte) (sum [32]byte) {
	inner := sha256.Sum256(password)
	mac := hmac.New(sha256.New, m.key[:])
	mac.Write(inner[:]) // of fixed length, as the next one is for its mechanism
	mac.Write(c.StoredKey)
	mac.Write(c.Salt)
	copy(sum[:], mac.Sum(nil))
	return sum
}

// Knows reports whether the password was right for this credential before.
func (m *Memory) Knows(c *credential.Credential, password []byte) bool {
	_, ok := m.known[m.sum(c, password)]
	return ok
}

// Learn remembers a right password. A full memory begins anew.
func (m *Memory) Learn(c *credential.Credential, password []byte) {
	if len(m.known) >= memoryMax {
		clear(m.known)
	}
	m.known[m.sum(c, password)] = struct{}{}
}
