package repair

import "time"

const (
	// passMost is the longest that a pass may take to keep to scrub.bytes.per.second.
	passMost = 7 * 24 * time.Hour
	// passPatience is how much later than expected a pass may end.
	passPatience = 10 * time.Minute
	// leastPart of scrub.bytes.per.second is read in any case: a broker that is never idle, or always slow, must not go without.
	leastPart = 16
)

// scrubPace decides how fast the scrub reads. It is pure.
type scrubPace struct {
	limit    int64         // scrub.bytes.per.second; 0: the scrub is off
	interval time.Duration // scrub.interval.ms
	stored   int64         // bytes in sealed segments
}

// diskLoad is what writers have asked of the disk in a tick.
type diskLoad int

const (
	diskIdle diskLoad = iota
	diskBusy
	diskSlow // syncs take longer than they do without the scrub
)

// passTime is how long a pass may take: the interval, or longer where the limit asks for that.
func (p scrubPace) passTime() time.Duration {
	if p.limit == 0 {
		return p.interval
	}
	atLimit := min(float64(p.stored)/float64(p.limit), passMost.Seconds())
	return max(p.interval, time.Duration(atLimit*float64(time.Second)))
}

// ageMost is how old a check may be. Only the beginning of a pass is noted, and it counts until the next pass has ended.
func (p scrubPace) ageMost() time.Duration {
	const century = 100 * 365 * 24 * time.Hour // twice as much does not overflow
	return 2*min(p.passTime(), century) + passPatience
}

// least is the rate while the scrub stands back.
func (p scrubPace) least() float64 { return float64(p.limit) / leastPart }

// rate is the bytes per second for a pass that has lasted so long, and has so many bytes left. One that is behind catches up, at
// the limit, or else at twice the rate of a pass that is on time.
func (p scrubPace) rate(left int64, lasted time.Duration, load diskLoad) float64 {
	if p.limit == 0 || load == diskSlow {
		return p.least()
	}
	const aim = 0.98 // of the pass time, which leaves room for a slow disk at the very end
	needed := float64(left) / max(aim*p.passTime().Seconds()-lasted.Seconds(), 1)
	most := max(float64(p.limit), 2*float64(p.stored)/max(p.interval, passMost).Seconds())
	if load == diskIdle {
		return max(min(needed, most), float64(p.limit))
	}
	return max(min(needed, most), p.least())
}

const (
	// A tick is busy in which more than busyBytes or busyRounds are flushed.
	busyBytes  = 1 << 20
	busyRounds = 50
	// Syncs are slow where they take twice as long as usual, and more than slowLeast. The scrub then stands back for slowTicks.
	slowLeast = 10 * time.Millisecond
	slowTicks = 5
	// usualTicks is about how many ticks make a sync time the usual one.
	usualTicks = 32
)

// flushed is what the flush rounds of one tick have done.
type flushed struct {
	bytes, rounds int64
	took          time.Duration
	underWay      bool // a round is, at its end
}

// diskWatch tells the load from the flush rounds. It is pure.
type diskWatch struct {
	usual time.Duration // of a round, without the scrub; 0: not known yet
	slow  int           // ticks for which the scrub still stands back
}

// judge takes a tick. pressed says that the scrub has read more than its least in it: what it has slowed down is not usual.
func (w *diskWatch) judge(f flushed, pressed bool) diskLoad {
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

func (w *diskWatch) noteRounds(each time.Duration, pressed bool) {
	if each > max(2*w.usual, slowLeast) {
		w.slow = slowTicks
	}
	switch {
	case w.usual == 0 && !pressed:
		w.usual = each
	case each < w.usual || !pressed:
		w.usual += (each - w.usual) / usualTicks
	}
}
