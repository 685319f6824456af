package datadir

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
)

// eraseAfter is how long the journal keeps records after compaction has removed them. The delay lets many
// compaction rounds share one erasure. Erasure is promised within 30 s, which leaves 20 s for the checkpoint and
// for writing zeroes.
const eraseAfter = 10 * time.Second

// eraser removes compacted-away records from the journal. It runs a checkpoint, which releases all journal entries,
// and then overwrites the released space. All methods except `request` must run on the checkpoint goroutine.
type eraser struct {
	d         *Dir
	due       atomic.Bool
	requested chan struct{} // has capacity 1, and signals that `due` has become true
}

// request schedules an erasure of the journal. It implements log.Options.Erased.
func (e *eraser) request() {
	if !e.due.Swap(true) {
		clock.Signal(e.requested)
	}
}

// erase erases the journal if an erasure was requested. If the erasure cannot be completed now, it is requested
// again.
func (e *eraser) erase() {
	d := e.d
	if d.Err() != nil || !e.due.Swap(false) {
		return
	}
	upTo := d.noted()
	// A log that is not open yet, or a full disk, may prevent the release of some journal rounds. The released
	// rounds are erased anyway.
	released := d.checkpoint(upTo, forEntries) && d.journal.Usage().Oldest > upTo
	if err := e.overwrite(e.yield); err != nil || !released {
		e.request()
	}
}

// yield runs between two erase steps, so that appends wait neither for journal space nor for the disk. It runs a
// checkpoint if one was requested, and otherwise pauses.
func (e *eraser) yield() error {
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

// finish performs a pending erasure after all logs were closed cleanly, because the broker may stay down for a long
// time.
func (e *eraser) finish() error {
	if !e.due.Load() {
		return nil
	}
	if err := e.d.journal.Release(e.d.noted()); err != nil {
		return fmt.Errorf("erase the journal: %w", err)
	}
	// if the disk is full, the next start tries again
	if err := e.overwrite(func() error { return nil }); !errors.Is(err, vfs.ErrNoSpace) {
		return err
	}
	return nil
}
