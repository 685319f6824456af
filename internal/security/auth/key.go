package auth

import (
	"crypto/hmac"
	"crypto/sha256"
)

// Key is a key that whoever has the secret can make, and nobody else. The purpose keeps it apart
// from others. Without a secret it is nothing.
func (s Secret) Key(purpose string) (key [32]byte) {
	if s.IsZero() {
		return key
	}
	mac := hmac.New(sha256.New, s.key)
	mac.Write([]byte("holdfast key " + purpose))
	copy(key[:], mac.Sum(nil))
	return key
}
