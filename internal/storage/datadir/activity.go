package datadir

import (
	"time"

	"holdfast/internal/storage/probe/stall"
)

// Activity is what a directory does with its disk. Counts begin when it is opened.
type Activity struct {
	Round, Bulk stall.Lane
	Syncs       int64
	Bytes       int64         // appended
	InRounds    time.Duration // of the flush rounds that have ended
}

// Activity takes no lock: whoever holds one may be waiting for the disk.
func (d *Dir) Activity() Activity {
	rounds, bulk := d.stats.Rounds.Load(), d.stats.DirectSyncs.Load()
	// A journal that waits for free space, or is closed, does not wait for the disk.
	works := !(d.stuck.Load() && d.Full()) && d.ctx.Err() == nil
	return Activity{
		Round:    stall.Lane{Busy: works && len(d.turn) > 0, Count: rounds},
		Bulk:     stall.Lane{Busy: works && len(d.bulkTurn) > 0, Count: bulk},
		Syncs:    rounds + bulk + d.stats.Checkpoints.Load() + d.stats.Pieces.Load(),
		Bytes:    d.Appended(),
		InRounds: time.Duration(d.stats.Nanoseconds.Load()),
	}
}
