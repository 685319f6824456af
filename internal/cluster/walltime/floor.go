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

// A stop looks like a clock that is ahead. One of over shortStop counts after stopTrust, which leaves NTP, or an operator, the time to
// correct the clock. Only one of over longStop brings a warning, or every laptop would warn each morning.
const (
	shortStop = time.Hour
	longStop  = 24 * time.Hour
	stopTrust = time.Hour
)

// held is how much of a time lies in a stop that does not count yet. It shrinks as the clock is corrected.
func (c *Clock) held(believed kafka.Timestamp, now time.Time) kafka.Timestamp {
	before := c.beforeStop.Load()
	if before == nil || now.Sub(before.at) >= stopTrust {
		return 0
	}
	return max(believed-before.reached-millis(now.Sub(before.at)), 0)
}

// Recall takes what Keep returned last before this start.
func (c *Clock) Recall(kept kafka.Timestamp) {
	now := c.clock.Now()
	c.floor.Store(&floor{reached: kept + millis(KeepEvery), at: now})
	switch stopped := now.Sub(time.UnixMilli(int64(kept))); {
	case stopped > longStop:
		c.calendar.Doubt(stopped, stopTrust, now)
		c.log.Warn("this broker was stopped for long, or its clock is ahead: retention does not count that time yet; check the clock",
			"stopped", stopped.Round(time.Minute), "waits", stopTrust)
	case stopped > shortStop:
		c.beforeStop.Store(&floor{reached: kept, at: now})
		c.log.Info("retention does not count the time of this broker's stop yet", "stopped", stopped.Round(time.Minute), "waits", stopTrust)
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
