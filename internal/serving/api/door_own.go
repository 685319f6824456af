package api

import (
	"slices"
	"sync"

	"holdfast/internal/security/auth"
)

// ownHellosMax bounds the hellos under this broker's own id that are remembered: one for each
// address that a start asks at once is enough.
const ownHellosMax = 128

// ownHellos are the newest hellos under this broker's own id: those that it sends, or those that
// came here, which are its own, by an address of which it did not know that it leads here, or
// another process's.
type ownHellos struct {
	mu     sync.Mutex
	nonces []auth.Nonce
}

func (o *ownHellos) add(n auth.Nonce) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.nonces = append(o.nonces, n)
	if len(o.nonces) > ownHellosMax {
		o.nonces = slices.Delete(o.nonces, 0, 1)
	}
}

func (o *ownHellos) has(n auth.Nonce) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Contains(o.nonces, n)
}

// Greets hears of each hello before this broker sends it. One that comes back here is no other
// process with its id, and nothing to warn of.
func (d *Door) Greets(n auth.Nonce) { d.sent.add(n) }

// Greeted reports whether a hello with that nonce came here under this broker's own id: who
// has just sent it has reached itself.
func (d *Door) Greeted(n auth.Nonce) bool { return d.own.has(n) }
