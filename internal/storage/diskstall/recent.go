package diskstall

import "time"

const (
	// SlowFsync is the duration above which the time of an fsync is counted as slow. A percentile of the fsyncs hides a stall,
	// which is one sample however many writes wait for it.
	SlowFsync = 50 * time.Millisecond
	// Stall is the duration from which an fsync counts as a stall.
	Stall = 500 * time.Millisecond
	// Window is the time over which stalls are counted.
	Window = 5 * time.Minute
	// stallGap is the pause that separates two stalls. One stall can delay several fsyncs, at once or in a row.
	stallGap = 2 * time.Second
	// calmAfter is the pause after which the disk counts as having recovered.
	calmAfter = 90 * time.Second
)

// Stalls counts the recent stalls of one disk. The zero value has seen none.
type Stalls struct {
	now   time.Duration // The time is counted in ticks.
	total int64
	times []time.Duration // times has the stalls within Window, oldest first.
}

// Observe processes one tick, at which `total` fsyncs have stalled so far. It returns the number of stalls within Window, or 0
// if the disk has recovered since.
func (s *Stalls) Observe(total int64) int {
	s.now += Tick
	for len(s.times) > 0 && s.now-s.times[0] > Window {
		s.times = s.times[1:]
	}
	if total != s.total && (len(s.times) == 0 || s.sinceLast() >= stallGap) {
		s.times = append(s.times, s.now)
	}
	s.total = total
	if len(s.times) == 0 || s.sinceLast() > calmAfter {
		return 0
	}
	return len(s.times)
}

func (s *Stalls) sinceLast() time.Duration { return s.now - s.times[len(s.times)-1] }
