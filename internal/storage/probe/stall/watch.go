package stall

import "time"

const (
	// Tick is the time between two samples.
	Tick = 250 * time.Millisecond
	// Limit is how old a probe may get while no other write ends. Cloud volumes stall for a few seconds now and then.
	Limit = 5 * time.Second
	// WriteLimit is how old any write may get.
	WriteLimit = time.Minute
	// deviceStep is so many written bytes as count for one write that has ended. A device with a long queue does that several
	// times a second. The trickle of other programs must not hide that a device has lost our requests.
	deviceStep = 8 << 20
)

// Lane is a row of writes, one after the other.
type Lane struct {
	Busy  bool  // one is under way
	Count int64 // differs from one write to the next
}

// Sample is what a disk is doing at a tick.
type Sample struct {
	// Probed: the disk is being probed. Otherwise its flush rounds stand in.
	Probed             bool
	Probe, Round, Bulk Lane
	// Progress grows whenever a write of the broker has ended that is no probe.
	Progress int64
	// Written are the bytes that the device has written, for all programs.
	Written int64
}

// aging is a lane, and the age of its present write.
type aging struct {
	Lane
	age time.Duration
}

func (a *aging) tick(now Lane) {
	a.age += Tick
	if !now.Busy || now != a.Lane {
		a.age = 0
	}
	a.Lane = now
}

// Watch follows one disk. The zero value has seen nothing wrong.
type Watch struct {
	probe, round, bulk aging
	progress           int64
	quiet              time.Duration // since the last progress
	hangs              time.Duration // 0: it does not
	// late is the count of the probes while the disk last stood still. The next one may have waited too.
	late int64
}

// Observe takes the sample of a tick. The Count of its Probe is that of the probes that have ended.
func (w *Watch) Observe(s Sample) {
	w.probe.tick(s.Probe)
	w.round.tick(s.Round)
	w.bulk.tick(s.Bulk)
	w.quiet += Tick
	if progress := s.Progress + s.Written/deviceStep; progress != w.progress {
		w.progress, w.quiet = progress, 0
	}
	age, oldest := w.Age(s.Probed), max(w.probe.age, w.round.age, w.bulk.age)
	switch {
	case age >= Limit && (w.quiet >= Limit || w.hangs > 0), oldest >= WriteLimit:
		w.hangs, w.late = max(w.hangs+Tick, oldest), s.Probe.Count
	case w.hangs > 0 && s.Probed && s.Probe.Count < w.late+2:
		w.hangs += Tick
	default:
		w.hangs = 0
	}
}

// Age is that of the probe that is under way, or of the flush round where the disk is not probed.
func (w *Watch) Age(probed bool) time.Duration {
	if probed {
		return w.probe.age
	}
	return max(w.probe.age, w.round.age)
}

// Hangs is for how long the disk has hung; 0: it does not.
func (w *Watch) Hangs() time.Duration { return w.hangs }
