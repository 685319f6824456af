package auth

import (
	"crypto/hmac"
	"encoding/hex"
	"errors"
	"strings"
)

// SecretBytes is the length of a secret that Holdfast draws, and the least of one
// that it accepts.
const SecretBytes = 32

// secretBytesMax bounds a secret that an operator has written.
const secretBytesMax = 1024

// Secret is what the brokers of a cluster share. The zero Secret is none.
//
// While it is being changed there are two: a broker proves itself with key, and accepts who
// has proved to know key or other.
type Secret struct{ key, other []byte }

// ErrSecret says that a text is no secret.
var ErrSecret = errors.New("a broker secret must have 64 or more hexadecimal digits, and there may be two, each on its own line")

// NewSecret draws a secret.
func NewSecret(r interface{ Read([]byte) }) Secret {
	key := make([]byte, SecretBytes)
	r.Read(key)
	return Secret{key: key}
}

// ParseSecret reads the text that Text writes; space around it does not count. The
// error never shows the text.
func ParseSecret(text string) (Secret, error) {
	lines := strings.Fields(text)
	if len(lines) == 0 || len(lines) > 2 {
		return Secret{}, ErrSecret
	}
	var keys [2][]byte
	for i, line := range lines {
		key, err := hex.DecodeString(line)
		if err != nil || len(key) < SecretBytes || len(key) > secretBytesMax {
			return Secret{}, ErrSecret
		}
		keys[i] = key
	}
	return Secret{keys[0], keys[1]}, nil
}

// Text is the secret as its file holds it, with a newline at the end.
func (s Secret) Text() string {
	text := hex.EncodeToString(s.key) + "\n"
	if s.other != nil {
		text += hex.EncodeToString(s.other) + "\n"
	}
	return text
}

// Accepted are the secrets that another broker may know, each alone.
func (s Secret) Accepted() []Secret {
	if s.other == nil {
		return []Secret{s}
	}
	return []Secret{{key: s.key}, {key: s.other}}
}

// Equal compares in constant time.
func (s Secret) Equal(t Secret) bool { return hmac.Equal(s.key, t.key) && hmac.Equal(s.other, t.other) }

// IsZero reports whether there is no secret.
func (s Secret) IsZero() bool { return len(s.key) == 0 }

// String hides the secret, so that no log shows it.
func (s Secret) String() string { return "(broker secret)" }

// GoString hides the secret.
func (s Secret) GoString() string { return s.String() }
