package clock

import (
	"sync"
	"time"
)

const (
	// leapMin is by how much a wall clock must run ahead of the time that passes, between
	// two looks, to have been set.
	leapMin = time.Minute
	// LeapTrust is for how long it must stand before anything is deleted by it.
	LeapTrust = 24 * time.Hour
	// noise is what the two readings of one moment may lie apart. Who looks often would
	// add it up.
	noise = time.Second
)

// Calendar is the wall clock as retention believes it. A clock that was set ahead makes
// young records old, and what is deleted does not come back when the clock is put
// right. So a leap ahead counts only when it has stood for a day; a step back counts at
// once. The zero Calendar believes the first time that it is shown. It is safe for
// concurrent use.
type Calendar struct {
	mu    sync.Mutex
	last  time.Time
	ahead time.Duration // by which leaps that are not believed have moved the clock
	since time.Time     // of the last leap
}

// Look reads the clock. shown is what it says, believed the time to delete by. leapt is
// how far it was set ahead since the last look, 0 where it was not.
func (c *Calendar) Look(clock Clock) (shown, believed time.Time, leapt time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := clock.Now()
	if !c.last.IsZero() {
		switch set := now.Round(0).Sub(c.last.Round(0)) - now.Sub(c.last); {
		case set > leapMin:
			c.ahead, c.since, leapt = c.ahead+set, now, set
		case set < -noise:
			c.ahead = max(0, c.ahead+set)
		}
	}
	c.last = now
	if c.ahead > 0 && now.Sub(c.since) >= LeapTrust {
		c.ahead = 0
	}
	return now, now.Add(-c.ahead), leapt
}

// Doubt takes the clock to have leapt ahead before now, and believes that after trust, which is at most LeapTrust.
func (c *Calendar) Doubt(ahead, trust time.Duration, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ahead, c.since = ahead, now.Add(trust-LeapTrust)
}
