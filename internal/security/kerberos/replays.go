package kerberos

import (
	"crypto/sha256"
	"sync"
	"time"
)

const (
	// replayWindow is the longest time for which one authenticator passes the check of its timestamp.
	replayWindow = 2 * maxSkew
	// generationMax is the number of authenticators in each of the two generations. With more logins than that in one
	// window, the oldest are forgotten early. Refusing logins instead would let one busy client lock out all others.
	generationMax = 200_000
)

// Replays remembers the authenticators that the listeners of one broker have accepted. The zero value is ready, and
// it is safe for concurrent use.
type Replays struct {
	mu                sync.Mutex
	current, previous map[[16]byte]bool
	since             time.Time // when the current generation began
}

// isNew records an authenticator, and reports whether it was unknown. It goes by the ciphertext, because two threads of
// one client can send the same name and timestamp.
func (r *Replays) isNew(ciphertext []byte, now time.Time) bool {
	sum := sha256.Sum256(ciphertext)
	id := [16]byte(sum[:])
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current[id] || r.previous[id] {
		return false
	}
	if r.current == nil || now.Sub(r.since) > replayWindow || len(r.current) >= generationMax {
		r.current, r.previous, r.since = map[[16]byte]bool{}, r.current, now
	}
	r.current[id] = true
	return true
}
