package server

import (
	"container/list"
	"sync"
)

// handshakeSlots limits how many TLS handshakes compute at once. Handshakes that are already in progress go first,
// because they are almost complete. Within each class the newest goes first, because a client that has waited long
// may have timed out, and work on its handshake would be wasted.
type handshakeSlots struct {
	mu   sync.Mutex
	free int
	// These lists hold the channels of the waiting handshakes: `answered` for those in progress, and `fresh` for
	// new ones. The newest entry is at the front.
	answered, fresh list.List
}

// acquire waits for a free slot. It returns false if the channel `gone` is closed first.
func (t *handshakeSlots) acquire(answered bool, gone <-chan struct{}) bool {
	t.mu.Lock()
	if t.free > 0 {
		t.free--
		t.mu.Unlock()
		return true
	}
	line := &t.fresh
	if answered {
		line = &t.answered
	}
	mine := make(chan struct{})
	place := line.PushFront(mine)
	t.mu.Unlock()
	select {
	case <-mine:
		return true
	case <-gone:
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	select {
	case <-mine: // A slot was granted just as the connection closed, so pass the slot on.
		t.releaseLocked()
	default:
		line.Remove(place)
	}
	return false
}

// release frees a slot, and passes it to the next waiting handshake, if any.
func (t *handshakeSlots) release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.releaseLocked()
}

func (t *handshakeSlots) releaseLocked() {
	for _, line := range []*list.List{&t.answered, &t.fresh} {
		if next := line.Front(); next != nil {
			close(line.Remove(next).(chan struct{}))
			return
		}
	}
	t.free++
}
