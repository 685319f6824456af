package datadir

import (
	"time"

	"holdfast/internal/storage/journal"
)

// fewLogs is the number of logs up to which a checkpoint finishes so quickly that a small journal is enough.
const fewLogs = 16

// growFor limits the duration of one enlargement of the journal, because no checkpoint runs during that time.
const growFor = time.Second

// These are the sizes of one write when the journal grows. A flush round waits for at most one such write. A slow
// disk gets the larger size, which takes hardly longer there: at 200 ms per request, 64 MiB in small writes would
// take most of a minute.
const (
	growStep     = 256 << 10
	growStepSlow = 8 << 20
)

// growth holds the number of bytes by which the journal is enlarged before a checkpoint and after the checkpoint.
type growth struct{ before, after int64 }

func (d *Dir) planGrowth(u journal.Usage) growth {
	d.mu.Lock()
	few := len(d.mu.held) <= fewLogs
	d.mu.Unlock()
	switch {
	case u.Used < threshold(u):
		return growth{}
	case d.isSlow():
		// Double the journal first. That takes about seven sequential disk requests, whereas a checkpoint takes
		// twenty, and a small journal would fill up before the checkpoint ended.
		return growth{before: u.Size}
	case few && !d.pressed():
		// Checkpoints keep up, so growth only makes them rarer and must not take disk bandwidth from the appends of
		// a new broker. Growing by an eighth writes a quarter as many bytes as the flush rounds do, whereas
		// doubling writes twice as many.
		return growth{after: u.Size / 8}
	case few:
		return growth{after: u.Size}
	}
	// Grow first. On a cloud volume a checkpoint of 100 logs takes a second, while writing 8 MiB of zeroes takes a
	// tenth of a second.
	return growth{before: u.Size}
}

func (d *Dir) growRing(bytes int64) {
	began := d.o.Env.Clock.Now()
	step := int64(growStep)
	if d.isSlow() {
		step = growStepSlow
	}
	grew, err := d.journal.Grow(journal.Growth{Bytes: bytes, Step: step, Enough: func() bool {
		d.stats.Pieces.Add(1)
		return d.o.Env.Clock.Since(began) >= growFor
	}})
	if err != nil {
		d.stop(err)
	} else if grew {
		d.o.Log.Debug("journal grew", "bytes", d.journal.Usage().Size)
		d.signalFreed()
		d.watchRing()
	}
}
