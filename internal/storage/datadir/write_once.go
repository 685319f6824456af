package datadir

import "time"

// The journal writes small batches twice, so it carries only half of a disk's bandwidth. When that is the limit, the busy
// logs take the bulk lane instead, which writes them once (docs/internals/decisions/0033-requests-and-bytes.md).
//
// The evidence is the time that appends wait to become durable. The lane needs more requests, and nothing tells beforehand what
// those cost. It is therefore tried, and given up if it carries less than the journal did.

const (
	// loadWindow is the period over which the load is measured.
	loadWindow = 1500 * time.Millisecond
	// The disk is the limit if a load that is not light waits saturatedWait, in two windows in a row. It stops being the
	// limit after two windows with half of that wait.
	saturatedWait = 20 * time.Millisecond
	// Two rates differ if the higher one is rateMargin times the lower one.
	rateMargin = 1.15
	// After the lane has carried less than the journal, it is not tried for a pause that doubles between these bounds.
	trialPauseMin = 15 * time.Second
	trialPauseMax = 16 * time.Minute
	// journalRateLife is how long a load above the journal's rate stays in the lane even if it does not wait there. A disk
	// that was only slow for a while must not keep it there for ever.
	journalRateLife = 10 * time.Minute
	// A log is busy if it gets busyBytes during one such wait. A basic cloud volume writes that much a second time as fast as
	// it serves one more request.
	busyBytes = 24 << 10
	// busyLogsMax bounds the busy logs, because each of them needs a sync of its own.
	busyLogsMax = 256
)

// saturation decides which logs with small batches bypass the journal. Dir.mu guards it.
type saturation struct {
	backlog int64 // the bytes that are appended and not durable yet

	// The current window has a number, a start, the bytes of all appends and of those with small batches, and the sum of the
	// backlog that each byte found.
	window       uint64
	began        time.Time
	bytes, small int64
	found        float64

	wasChangeDue bool // in the window before
	// journalRate is the bytes of small batches a second that the saturated journal carried, at the time `changed`.
	journalRate float64
	changed     time.Time // when logs last began or ceased to bypass the journal
	trialPause  time.Duration
	// busyRate is the bytes a second from which a log bypasses the journal, or 0 if none does.
	busyRate float64
}

// logLoad counts the bytes of one log's small batches in a window, and in the window before.
type logLoad struct {
	window        uint64
	bytes, before int64
}

// appended counts an append of a log. It reports whether the append should bypass the journal because the disk is saturated.
func (s *saturation) appended(l *logLoad, bytes int64, hasSmallBatches bool, now time.Time) bool {
	if passed := now.Sub(s.began); passed >= loadWindow {
		s.judge(passed, now)
		s.window, s.began, s.bytes, s.small, s.found = s.window+1, now, 0, 0, 0
	}
	s.backlog += bytes
	s.bytes += bytes
	s.found += float64(bytes) * float64(s.backlog)
	if !hasSmallBatches {
		return false
	}
	s.small += bytes
	if l.window != s.window {
		if l.window+1 != s.window {
			l.bytes = 0
		}
		*l = logLoad{window: s.window, before: l.bytes}
	}
	l.bytes += bytes
	return s.busyRate > 0 && float64(l.before) >= s.busyRate*loadWindow.Seconds()
}

func (s *saturation) becameDurable(bytes int64) { s.backlog -= bytes }

// judge sets busyRate from the window that has just ended.
func (s *saturation) judge(length time.Duration, now time.Time) {
	rate := float64(s.small) / length.Seconds()
	// By Little's law, the wait in seconds is the mean backlog divided by the rate of all appends.
	bytes := float64(max(s.bytes, 1))
	wait := s.found / bytes / (bytes / length.Seconds())
	busyRate := max(busyBytes/wait, rate/busyLogsMax)
	if s.busyRate == 0 {
		s.considerEntering(rate, wait, busyRate, now)
	} else {
		s.considerLeaving(rate, wait, busyRate, now)
	}
}

// considerEntering lets the busy logs bypass the journal if the disk is the limit.
func (s *saturation) considerEntering(rate, wait, busyRate float64, now time.Time) {
	if s.confirm(rate > lightRate && wait >= saturatedWait.Seconds() && now.Sub(s.changed) >= s.trialPause) {
		s.busyRate, s.journalRate, s.changed = busyRate, rate, now
	}
}

// considerLeaving returns all logs to the journal if the disk is no longer the limit, or if the lane carries less.
func (s *saturation) considerLeaving(rate, wait, busyRate float64, now time.Time) {
	isFaster, isSlower := rate > s.journalRate*rateMargin, rate*rateMargin < s.journalRate
	if isFaster {
		s.trialPause = 0
	}
	isHeld := isFaster && now.Sub(s.changed) < journalRateLife
	isSaturated := rate > lightRate && wait >= saturatedWait.Seconds()/2
	switch {
	case s.confirm(!isSaturated && !isHeld), isSlower:
		s.busyRate, s.changed, s.wasChangeDue = 0, now, false
		if isSlower && isSaturated { // Otherwise the load has fallen.
			s.trialPause = min(max(2*s.trialPause, trialPauseMin), trialPauseMax)
		}
	case !isHeld:
		s.busyRate = busyRate
	}
}

// confirm reports whether a change is due for the second window in a row.
func (s *saturation) confirm(isDue bool) bool {
	isConfirmed := isDue && s.wasChangeDue
	s.wasChangeDue = isDue && !isConfirmed
	return isConfirmed
}
