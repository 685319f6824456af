package datadir

import "time"

// The journal writes small batches twice, so it carries only half of a disk's bandwidth. When that is the limit, the busy
// logs take the bulk lane instead, which writes them once (docs/internals/decisions/0033-requests-and-bytes.md).
//
// The evidence is the time that appends wait to become durable. A producer keeps a fixed amount in flight, so that time stays
// long in the lane too, and the change does not undo its own cause.

const (
	// loadWindow is the period over which the load is measured.
	loadWindow = 500 * time.Millisecond
	// The disk is the limit if a load that is not light waits saturatedWait, for saturatedWindows in a row. The lane's
	// further requests take a small part of that time. The disk stops being the limit at half of that wait.
	saturatedWait    = 20 * time.Millisecond
	saturatedWindows = 2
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

	saturated int // for how many windows in a row, up to saturatedWindows
	// journalRate is the bytes of small batches a second that the saturated journal carried.
	journalRate float64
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
		s.judge(passed)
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
func (s *saturation) judge(length time.Duration) {
	rate := float64(s.small) / length.Seconds()
	isBypassing := s.busyRate > 0
	if isBypassing && rate > s.journalRate*1.1 { // The journal could not carry this load, however short the wait is now.
		return
	}
	// By Little's law, the wait is the mean backlog divided by the rate.
	bytes := float64(max(s.bytes, 1))
	wait := s.found / bytes / (bytes / length.Seconds())
	least := saturatedWait
	if isBypassing {
		least /= 2
	}
	if rate <= lightRate || wait < least.Seconds() {
		s.saturated, s.busyRate = 0, 0
		return
	}
	s.saturated = min(s.saturated+1, saturatedWindows)
	if !isBypassing {
		s.journalRate = rate
	}
	if s.saturated == saturatedWindows {
		s.busyRate = max(busyBytes/wait, rate/busyLogsMax)
	}
}
