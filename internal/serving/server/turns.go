package server

import (
	"container/list"
	"sync"
)

// turns lets a few handshakes calculate at a time. Where thousands wait, those whose client
// has answered go first, for they are almost in, and then those that came last: who has waited
// for long may have given up, and time spent on him would be lost to all others too.
type turns struct {
	mu   sync.Mutex
	free int
	// waiting has the channels of those that wait: clients that have answered, and new ones.
	// The last one that came is at the front.
	answered, fresh list.List
}

// take waits for a turn, and reports false where gone is closed first.
func (t *turns) take(answered bool, gone <-chan struct{}) bool {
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
	case <-mine: // it came together with the end
		t.passLocked()
	default:
		line.Remove(place)
	}
	return false
}

// pass ends a turn.
func (t *turns) pass() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.passLocked()
}

func (t *turns) passLocked() {
	for _, line := range []*list.List{&t.answered, &t.fresh} {
		if next := line.Front(); next != nil {
			close(line.Remove(next).(chan struct{}))
			return
		}
	}
	t.free++
}
