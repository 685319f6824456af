package walltime

import (
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// CheckpointInterval is how often a broker persists the result of Clock.Checkpoint.
const CheckpointInterval = time.Minute

// setBackTolerance is how far a time may be below the floor before the clock is considered to have been set back.
// After a quick restart, the floor can be up to CheckpointInterval ahead.
const setBackTolerance = CheckpointInterval + skewWarning

// floor is a time that the cluster is known to have reached, and serves to detect a clock that was set back. It
// advances with the monotonic clock.
type floor struct {
	reached    kafka.Timestamp
	at         time.Time
	belowSince time.Time // belowSince is when the cluster time fell below the floor, or zero if it is not below.
}

// lift returns `t`, or the floor's current value if `t` is more than setBackTolerance below it. A nil floor always
// returns `t`.
func (f *floor) lift(t kafka.Timestamp, now time.Time) kafka.Timestamp {
	if f == nil {
		return t
	}
	if least := f.reached + millis(now.Sub(f.at)); t < least-millis(setBackTolerance) {
		return least
	}
	return t
}

// A broker's downtime cannot be distinguished from a clock that is ahead. Downtime longer than shortStop therefore
// counts toward retention only after downtimeGrace, which gives NTP or an operator time to correct the clock. Only
// downtime longer than longStop causes a warning, so that laptops do not warn every morning.
const (
	shortStop     = time.Hour
	longStop      = 24 * time.Hour
	downtimeGrace = time.Hour
)

// held returns how much of the time `believed` is downtime that does not count toward retention yet. The amount
// shrinks if the clock is corrected backwards.
func (c *Clock) held(believed kafka.Timestamp, now time.Time) kafka.Timestamp {
	before := c.beforeStop.Load()
	if before == nil || now.Sub(before.at) >= downtimeGrace {
		return 0
	}
	return max(believed-before.reached-millis(now.Sub(before.at)), 0)
}

// Restore initializes the clock at startup with the last time that Checkpoint returned in the previous run.
func (c *Clock) Restore(kept kafka.Timestamp) {
	now := c.clock.Now()
	c.floor.Store(&floor{reached: kept + millis(CheckpointInterval), at: now})
	switch stopped := now.Sub(time.UnixMilli(int64(kept))); {
	case stopped > longStop:
		c.calendar.Doubt(stopped, downtimeGrace, now)
		c.log.Warn("this broker was stopped for long, or its clock is ahead: retention does not count that time yet; check the clock",
			"stopped", stopped.Round(time.Minute), "waits", downtimeGrace)
	case stopped > shortStop:
		c.beforeStop.Store(&floor{reached: kept, at: now})
		c.log.Info("retention does not count the time of this broker's stop yet", "stopped", stopped.Round(time.Minute),
			"waits", downtimeGrace)
	}
}

// MarkLastRunUnknown is called at startup instead of Restore if the persisted time cannot be read. Any clock might
// then be ahead, so Now returns an error for downtimeGrace.
func (c *Clock) MarkLastRunUnknown() { c.lastRunUnknown.Store(true) }

// Checkpoint advances the floor to the cluster time, and returns the value to persist for the next start. A cluster
// time below the floor is accepted only after it has stayed below for a day. Checkpoint must not be called
// concurrently.
func (c *Clock) Checkpoint() (kafka.Timestamp, error) {
	judged, err := c.Now()
	if err != nil {
		return 0, err
	}
	now, old := c.clock.Now(), c.floor.Load()
	next := floor{reached: old.lift(judged, now), at: now}
	switch {
	case next.reached == judged:
	case old.belowSince.IsZero():
		next.belowSince = now
	case now.Sub(old.belowSince) < clock.LeapTrust:
		next.belowSince = old.belowSince
	default:
		next.reached = judged
	}
	c.floor.Store(&next)
	// Restore adds CheckpointInterval, so subtract it here. Otherwise every restart would raise the floor further.
	if !next.belowSince.IsZero() {
		return next.reached - millis(CheckpointInterval), nil
	}
	return next.reached, nil
}
