package auth

import (
	"crypto/hmac"
	"crypto/sha256"
)

// Key derives a key from the broker secret with HMAC-SHA256. Different values of `purpose` give independent keys.
// If there is no secret, the key is all zeros.
func (s Secret) Key(purpose string) (key [32]byte) {
	if s.IsZero() {
		return key
	}
	mac := hmac.New(sha256.New, s.key)
	mac.Write([]byte("holdfast key " + purpose))
	copy(key[:], mac.Sum(nil))
	return key
}
