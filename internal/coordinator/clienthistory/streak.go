package clienthistory

import "holdfast/internal/protocol/kafka"

const (
	minute kafka.Timestamp = 60_000
	// longestPause exceeds the default max.poll.interval.ms and the longest restart delay of Kubernetes together.
	longestPause  = 15 * minute
	shortestPause = 2 * minute
	// repeated is the count from which a streak has a pace, and is worth reporting.
	repeated = 3
)

// Streak counts something that keeps happening.
type Streak struct {
	Count int             `json:"count"`
	First kafka.Timestamp `json:"first_ms"`
	Last  kafka.Timestamp `json:"last_ms"`
	// longestGap is the longest recent time between two occurrences.
	longestGap kafka.Timestamp
}

// isActive reports whether the streak may still continue. It ends after three times its recent gaps, so that a report
// ends soon after the fix, but survives a restart delay that doubles.
func (s Streak) isActive(now kafka.Timestamp) bool {
	pause := longestPause
	if s.Count >= repeated {
		pause = min(max(3*s.longestGap, shortestPause), longestPause)
	}
	return s.Count > 0 && max(now-s.Last, s.Last-now) <= pause // the clock may have been set back
}

func (s Streak) hasReached(count int, now kafka.Timestamp) bool {
	return s.Count >= count && s.isActive(now)
}

func (s *Streak) add(now kafka.Timestamp) {
	if !s.isActive(now) {
		*s = Streak{First: now, Last: now}
	}
	s.longestGap = max(s.longestGap*3/4, now-s.Last)
	s.Count, s.Last = s.Count+1, now
}

// LogBudget limits log lines per minute. The zero value is ready for use.
type LogBudget struct {
	since kafka.Timestamp
	used  int
}

// Take reports whether another line may be logged.
func (b *LogBudget) Take(now kafka.Timestamp, perMinute int) bool {
	if now < b.since-minute || now >= b.since+minute {
		*b = LogBudget{since: now}
	}
	b.used++
	return b.used <= perMinute
}
