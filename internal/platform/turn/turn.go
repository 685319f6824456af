package turn

import "sync/atomic"

// Turn is held by one caller at a time. The zero value is free.
type Turn struct {
	callers atomic.Int32 // the holder, and those who wait
	passed  atomic.Pointer[chan struct{}]
}

// Take waits until the turn is the caller's.
func (t *Turn) Take() {
	if t.callers.Add(1) > 1 {
		<-t.channel()
	}
}

// End passes the turn to the caller who has waited longest. It does not wait.
func (t *Turn) End() {
	if t.callers.Add(-1) > 0 {
		t.channel() <- struct{}{} // there is room: the holder has taken the last one out
	}
}

func (t *Turn) channel() chan struct{} {
	if t.passed.Load() == nil {
		t.passed.CompareAndSwap(nil, new(make(chan struct{}, 1)))
	}
	return *t.passed.Load()
}
