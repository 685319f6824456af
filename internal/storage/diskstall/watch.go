package diskstall

import "time"

const (
	// Tick is the time between two samples.
	Tick = 250 * time.Millisecond
	// Limit is how long a probe write may take while no other write completes, before the disk counts as hung.
	// Cloud volumes occasionally stall for a few seconds.
	Limit = 5 * time.Second
	// WriteLimit is how long any write may take before the disk counts as hung, even if other writes complete.
	WriteLimit = time.Minute
	// deviceStep is the number of bytes written by the device that counts as one completed write. A busy device
	// writes this much several times a second. The value is large, so that small writes of other programs cannot
	// hide that the device has lost the broker's requests.
	deviceStep = 8 << 20
)

// WriteQueue is the state of a series of writes that run one at a time.
type WriteQueue struct {
	Busy  bool  // true while a write is in progress
	Count int64 // changes from one write to the next
}

// Sample is the state of a disk's writes at one tick.
type Sample struct {
	// Probed is true if probe writes are being made. Otherwise the journal's flush rounds are used in their place.
	Probed             bool
	Probe, Round, Bulk WriteQueue
	// Progress increases whenever a write of the broker, other than a probe write, completes.
	Progress int64
	// Written is the number of bytes that the device has written for all programs.
	Written int64
}

// agedQueue is a WriteQueue together with the age of its current write.
type agedQueue struct {
	WriteQueue
	age time.Duration
}

func (a *agedQueue) tick(now WriteQueue) {
	a.age += Tick
	if !now.Busy || now != a.WriteQueue {
		a.age = 0
	}
	a.WriteQueue = now
}

// Detector decides from successive samples whether one disk is hung. The zero value reports a healthy disk.
type Detector struct {
	probe, round, bulk agedQueue
	progress           int64
	quiet              time.Duration // the time since any write last completed
	hangs              time.Duration // how long the disk has been hung, or 0
	// late is the number of completed probes when the disk was last seen stalled. The probe after those may also
	// have been stalled, so its completion does not prove recovery.
	late int64
}

// Observe processes the sample of one tick. The field s.Probe.Count must be the number of completed probe writes.
func (w *Detector) Observe(s Sample) {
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

// Age returns how long the current probe write has been running. If the disk is not being probed, the age of the
// current flush round counts too.
func (w *Detector) Age(probed bool) time.Duration {
	if probed {
		return w.probe.age
	}
	return max(w.probe.age, w.round.age)
}

// Hangs returns how long the disk has been hung, or 0 if it is not hung.
func (w *Detector) Hangs() time.Duration { return w.hangs }
