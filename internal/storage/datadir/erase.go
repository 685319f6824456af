package datadir

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
)

// eraseAfter is how long the journal keeps records that compaction has removed. Many rounds share one
// erasure that way. Of the 30 s that are promised, it leaves 20 for the checkpoint and the zeroes.
const eraseAfter = 10 * time.Second

// eraser takes records that compaction has removed out of the journal: it has all that the journal
// holds released, and then overwritten. Only ask may be called beside the goroutine of checkpoints.
type eraser struct {
	d     *Dir
	due   atomic.Bool
	asked chan struct{} // of capacity 1: due has become true
}

// ask implements log.Options.Erased.
func (e *eraser) ask() {
	if !e.due.Swap(true) {
		clock.Signal(e.asked)
	}
}

// erase does what is due. What it cannot do now stays due.
func (e *eraser) erase() {
	d := e.d
	if d.Err() != nil || !e.due.Swap(false) {
		return
	}
	upTo := d.noted()
	// A log that is not open yet, or a full disk, may keep rounds back. The others go all the same.
	released := d.checkpoint(upTo, false) && d.journal.Usage().Oldest > upTo
	if err := e.overwrite(e.giveWay); err != nil || !released {
		e.ask()
	}
}

// giveWay comes between two pieces: writes must not wait for the ring, or for the disk.
func (e *eraser) giveWay() error {
	select {
	case <-e.d.wanted:
		if !e.d.upkeep(false) {
			e.d.wakeCheckpoint()
		}
	default:
		e.d.pause()
	}
	return e.d.ctx.Err()
}

func (e *eraser) overwrite(between func() error) error {
	for at := int64(0); ; {
		next, done, err := e.d.journal.Erase(at)
		switch {
		case errors.Is(err, vfs.ErrNoSpace):
			e.d.o.Log.Warn("records that compaction has removed stay in the journal until the disk has room", "error", err)
			return err
		case err != nil:
			e.d.stop(err)
			return err
		case done:
			return nil
		}
		if err := between(); err != nil {
			return err
		}
		at = next
	}
}

// finish does what is due when every log is closed in order: the broker may stay down for long.
func (e *eraser) finish() error {
	if !e.due.Load() {
		return nil
	}
	if err := e.d.journal.Release(e.d.noted()); err != nil {
		return fmt.Errorf("erase the journal: %w", err)
	}
	if err := e.overwrite(func() error { return nil }); !errors.Is(err, vfs.ErrNoSpace) { // the next start tries again
		return err
	}
	return nil
}
