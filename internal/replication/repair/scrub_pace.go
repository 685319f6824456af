package repair

import "time"

const (
	// maxPassTime is the longest that scrub.bytes.per.second may stretch a scrub pass. Beyond that, the scrub
	// exceeds the configured rate.
	maxPassTime = 7 * 24 * time.Hour
	// passGrace is how much later than expected a scrub pass may end before it counts as overdue.
	passGrace = 10 * time.Minute
	// minRateDivisor divides scrub.bytes.per.second to give the minimum scrub rate. The minimum ensures that a
	// broker that is always busy or slow is still scrubbed.
	minRateDivisor = 16
)

// scrubPace computes the rate at which the scrub reads. It performs no I/O.
type scrubPace struct {
	limit    int64         // scrub.bytes.per.second; 0 disables the scrub
	interval time.Duration // scrub.interval.ms
	stored   int64         // bytes in sealed segments
}

// diskLoad classifies the write load on the disk during one tick of the scrub.
type diskLoad int

const (
	diskIdle diskLoad = iota
	diskBusy
	diskSlow // fsyncs take longer than without the scrub
)

// passTime returns how long a scrub pass may take. That is scrub.interval.ms, or up to maxPassTime if the rate
// limit needs more time.
func (p scrubPace) passTime() time.Duration {
	if p.limit == 0 {
		return p.interval
	}
	atLimit := min(float64(p.stored)/float64(p.limit), maxPassTime.Seconds())
	return max(p.interval, time.Duration(atLimit*float64(time.Second)))
}

// maxAge returns how old a segment's last verification may be before the scrub is overdue. It allows for two
// passes, because only the start time of a pass is recorded, and that time applies until the next pass has ended.
func (p scrubPace) maxAge() time.Duration {
	const century = 100 * 365 * 24 * time.Hour // This cap keeps the doubled duration from overflowing.
	return 2*min(p.passTime(), century) + passGrace
}

// minRate returns the bytes per second that the scrub reads while it backs off.
func (p scrubPace) minRate() float64 { return float64(p.limit) / minRateDivisor }

// rate returns the bytes per second to read in a pass that has run for `lasted` and has `left` bytes to go. A pass
// that is behind catches up at no more than the configured limit or twice the rate of a punctual pass, whichever is
// higher.
func (p scrubPace) rate(left int64, lasted time.Duration, load diskLoad) float64 {
	if p.limit == 0 || load == diskSlow {
		return p.minRate()
	}
	const aim = 0.98 // Aim to finish within this fraction of the pass time, which leaves room for a slow disk at the very end.
	needed := float64(left) / max(aim*p.passTime().Seconds()-lasted.Seconds(), 1)
	most := max(float64(p.limit), 2*float64(p.stored)/max(p.interval, maxPassTime).Seconds())
	if load == diskIdle {
		return max(min(needed, most), float64(p.limit))
	}
	return max(min(needed, most), p.minRate())
}

const (
	// The disk counts as busy if one tick has more than busyBytes flushed bytes or more than busyRounds flush
	// rounds.
	busyBytes  = 1 << 20
	busyRounds = 50
	// The disk counts as slow if flush rounds take more than twice the baseline and more than minSlowSync. The
	// scrub then backs off for slowTicks ticks.
	minSlowSync = 10 * time.Millisecond
	slowTicks   = 5
	// baselineTicks is roughly the number of ticks over which the baseline duration of a flush round is averaged.
	baselineTicks = 32
)

// flushStats summarizes the flush rounds (group fsyncs) of one tick of the scrub.
type flushStats struct {
	bytes, rounds int64
	took          time.Duration
	underWay      bool // underWay is true if a flush round was still running at the end of the tick.
}

// loadTracker derives the disk load from the statistics of the flush rounds. It performs no I/O.
type loadTracker struct {
	baseline time.Duration // baseline is the usual duration of a flush round without the scrub, or 0 if that is not known yet.
	slow     int           // remaining ticks for which the scrub backs off
}

// classify returns the disk load for one tick. The flag `pressed` means that the scrub read more than its minimum
// rate in that tick. Such a tick does not raise the baseline, because the scrub itself may have slowed the disk.
func (w *loadTracker) classify(f flushStats, pressed bool) diskLoad {
	w.slow = max(w.slow-1, 0)
	if f.rounds == 0 && f.underWay {
		w.slow = slowTicks
	}
	if f.rounds > 0 {
		w.noteRounds(f.took/time.Duration(f.rounds), pressed)
	}
	switch {
	case w.slow > 0:
		return diskSlow
	case f.bytes > busyBytes || f.rounds > busyRounds:
		return diskBusy
	}
	return diskIdle
}

func (w *loadTracker) noteRounds(each time.Duration, pressed bool) {
	if each > max(2*w.baseline, minSlowSync) {
		w.slow = slowTicks
	}
	switch {
	case w.baseline == 0 && !pressed:
		w.baseline = each
	case each < w.baseline || !pressed:
		w.baseline += (each - w.baseline) / baselineTicks
	}
}
