package walltime

import (
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// KeepEvery is how often a broker stores what Keep returns.
const KeepEvery = time.Minute

// setBack is how far below the floor a time is taken to be wrong. After a quick restart the floor is up to KeepEvery ahead.
const setBack = KeepEvery + apart

// floor is a time that the cluster has reached. It goes on by the monotonic clock.
type floor struct {
	reached kafka.Timestamp
	at      time.Time
	doubted time.Time // since when the cluster's time is below it; zero: it is not
}

// lift returns t, or the floor where t is far below it. A nil floor lifts nothing.
func (f *floor) lift(t kafka.Timestamp, now time.Time) kafka.Timestamp {
	if f == nil {
		return t
	}
	if least := f.reached + millis(now.Sub(f.at)); t < least-millis(setBack) {
		return least
	}
	return t
}

// A stop of over longStop looks like a clock that is ahead. stopTrust leaves NTP, or an operator, the time to correct one.
const (
	longStop  = 24 * time.Hour
	stopTrust = time.Hour
)

// Recall takes what Keep returned last before this start.
func (c *Clock) Recall(kept kafka.Timestamp) {
	now := c.clock.Now()
	c.floor.Store(&floor{reached: kept + millis(KeepEvery), at: now})
	if stopped := now.Sub(time.UnixMilli(int64(kept))); stopped > longStop {
		c.calendar.Doubt(stopped, stopTrust, now)
		c.log.Warn("this broker was stopped for long, or its clock is ahead: retention does not count that time yet; check the clock",
			"stopped", stopped.Round(time.Minute), "waits", stopTrust)
	}
}

// Forget is for a start that cannot read what Keep returned last. Any clock may be ahead then, as after a long stop.
func (c *Clock) Forget() { c.forgot.Store(true) }

// Keep moves the floor to the time of the cluster, and returns it for the next start. A time below the floor has to stand
// for a day first. One goroutine calls it.
func (c *Clock) Keep() (kafka.Timestamp, error) {
	judged, err := c.Now()
	if err != nil {
		return 0, err
	}
	now, old := c.clock.Now(), c.floor.Load()
	next := floor{reached: old.lift(judged, now), at: now}
	switch {
	case next.reached == judged:
	case old.doubted.IsZero():
		next.doubted = now
	case now.Sub(old.doubted) < clock.LeapTrust:
		next.doubted = old.doubted
	default:
		next.reached = judged
	}
	c.floor.Store(&next)
	if !next.doubted.IsZero() { // or each start would add to it
		return next.reached - millis(KeepEvery), nil
	}
	return next.reached, nil
}
