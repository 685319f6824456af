package datadir

import (
	"time"

	"holdfast/internal/storage/journal"
)

// fewLogs is how many logs a checkpoint syncs so soon that a small ring is enough for them.
const fewLogs = 16

// growFor bounds one growth of the ring, during which no checkpoint runs.
const growFor = time.Second

// While the ring grows, a round waits for one step at most. On a slow disk a large step takes hardly longer: with 200 ms
// for each request, 64 MiB in small ones would take most of a minute.
const (
	growStep     = 256 << 10
	growStepSlow = 8 << 20
)

// growth is by how many bytes the ring grows before a checkpoint, and after it.
type growth struct{ before, after int64 }

func (d *Dir) planGrowth(u journal.Usage) growth {
	d.mu.Lock()
	few := len(d.mu.held) <= fewLogs
	d.mu.Unlock()
	switch {
	case u.Used < threshold(u):
		return growth{}
	case d.isSlow():
		// Doubling is some seven requests in a row. A checkpoint is twenty, and a young ring would be full before its end.
		return growth{before: u.Size}
	case few && !d.pressed():
		// Checkpoints keep up. Growing only makes them rarer, and must not take the disk from the writes of a new
		// broker: the zeroes of an eighth are a quarter of what the rounds take, those of doubling twice as much.
		return growth{after: u.Size / 8}
	case few:
		return growth{after: u.Size}
	}
	// On a cloud volume the checkpoint of 100 logs takes a second, and 8 MiB of zeroes a tenth of that.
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
