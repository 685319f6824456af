package turn

import "sync/atomic"

// Turn is a mutual exclusion lock that may be held during disk I/O. The zero value is unlocked.
type Turn struct {
	callers atomic.Int32 // counts the holder and all waiters
	handoff atomic.Pointer[chan struct{}]
}

// Take acquires the lock, and blocks until the lock is available.
func (t *Turn) Take() {
	if t.callers.Add(1) > 1 {
		<-t.channel()
	}
}

// End releases the lock and hands it to the caller that has waited longest. End never blocks.
func (t *Turn) End() {
	if t.callers.Add(-1) > 0 {
		t.channel() <- struct{}{} // The send cannot block, because the holder has received the previous token.
	}
}

func (t *Turn) channel() chan struct{} {
	if t.handoff.Load() == nil {
		t.handoff.CompareAndSwap(nil, new(make(chan struct{}, 1)))
	}
	return *t.handoff.Load()
}
