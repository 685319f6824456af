package clock

import (
	"sync/atomic"
	"time"
	"unsafe"
)

// Wall is the real clock on a machine whose wall clock is set while it runs: Set moves
// what it shows, and no time that passes between two readings. It is for tests. Inside
// a testing/synctest bubble, where times carry no monotonic reading, it adds one.
type Wall struct {
	Real
	skew atomic.Int64
}

// Set makes the wall clock show the right time plus skew, in whole seconds.
func (w *Wall) Set(skew time.Duration) { w.skew.Store(int64(skew / time.Second)) }

// instant has the layout of time.Time, which has not changed since Go 1.9 and which
// no exported function can make: wall and monotonic reading move together there.
type instant struct {
	wall uint64 // 1 bit: there is a monotonic reading; 33 bits of seconds since 1885; 30 bits of nanoseconds
	ext  int64  // the monotonic reading
	loc  *time.Location
}

const (
	hasMonotonic = 1 << 63
	secondsAt    = 30
	secondsFrom  = -2682288000 // 1885 as seconds since 1970
	// bubbleBegan is the wall time at which bubbles begin, in seconds since 1970.
	bubbleBegan = 946684800
)

// Now implements Clock.
func (w *Wall) Now() time.Time {
	now := time.Now()
	return showing(now, now.Unix()+w.skew.Load(), now.Nanosecond())
}

// showing returns now with a monotonic reading, and with another wall time.
func showing(now time.Time, seconds int64, nanoseconds int) time.Time {
	t := (*instant)(unsafe.Pointer(&now))
	if t.wall&hasMonotonic == 0 {
		t.ext = now.UnixNano() - bubbleBegan*int64(time.Second) + 1
	}
	t.wall = hasMonotonic | uint64(seconds-secondsFrom)<<secondsAt | uint64(nanoseconds)
	return now
}

// Since implements Clock.
func (w *Wall) Since(t time.Time) time.Duration { return w.Now().Sub(t) }
