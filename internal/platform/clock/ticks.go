package clock

import "time"

// Ticks counts nanoseconds from the moment it was made, on the monotonic clock: times
// for an atomic word, which a wall clock that is set does not move.
type Ticks struct {
	clock Clock
	began time.Time
}

// NewTicks begins to count.
func NewTicks(c Clock) Ticks { return Ticks{clock: c, began: c.Now()} }

// Now is above 0, so that 0 can stand for no time.
func (t Ticks) Now() int64 { return t.At(t.clock.Now()) }

// At is Now at a time that the same clock gave.
func (t Ticks) At(when time.Time) int64 { return int64(when.Sub(t.began)) + 1 }
