package trail

import (
	"bytes"
	"context"
	"errors"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/security/audit"
)

const (
	// pause is between two writes, each of which is synced.
	pause = time.Second
	// pauseAfterFailure is how long a disk that refused a write is left alone.
	pauseAfterFailure = 5 * time.Second
	// idle is how long Run sleeps where nothing is to be expected.
	idle = time.Hour
)

var errFull = errors.New("the disk is nearly full")

// Run writes the log until ctx ends, and then what is left.
func (t *Trail) Run(ctx context.Context) {
	var next []byte
	for going := true; going; {
		t.closeWindow(false)
		switch {
		case !t.fill(&next):
			going = clock.Wait(ctx, t.o.Env.Clock, t.rest(), t.wake)
		case t.write(&next):
			going = clock.Wait(ctx, t.o.Env.Clock, pause, nil)
		default:
			going = clock.Wait(ctx, t.o.Env.Clock, pauseAfterFailure, nil)
		}
	}
	t.closeWindow(true)
	for t.fill(&next) && t.write(&next) {
	}
}

// rest is how long nothing has to be done unless an event comes.
func (t *Trail) rest() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if ends, open := t.mu.digest.Ends(); open {
		return max(0, ends.Sub(t.o.Env.Clock.Now()))
	}
	return idle
}

// closeWindow adds the lines of repeated refusals when it is time, or anyway. Where much
// waits for the disk, they are counted on.
func (t *Trail) closeWindow(anyway bool) {
	now := t.o.Env.Clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	ends, open := t.mu.digest.Ends()
	if open && (anyway || !now.Before(ends) && len(t.mu.waiting) < waitingMax/2) {
		t.mu.waiting = t.mu.digest.Close(t.mu.waiting, now)
	}
}

// fill takes what waits, unless the last write has to be done again. It is false when there
// is nothing to write.
func (t *Trail) fill(next *[]byte) bool {
	if len(*next) > 0 {
		return true
	}
	now := t.o.Env.Clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.gap > 0 {
		t.mu.waiting, t.mu.gap = audit.Lost(t.mu.waiting, now, t.mu.gap), 0
	}
	*next, t.mu.waiting, t.mu.changes = t.mu.waiting, nil, 0
	return len(*next) > 0
}

// write writes a batch and empties it, or keeps it for another try.
func (t *Trail) write(next *[]byte) bool {
	err := errFull
	if !t.o.Full() {
		err = t.file.append(*next)
	}
	t.mu.Lock()
	before := t.mu.stats.Trouble
	t.mu.stats.Trouble = err
	if err == nil {
		t.mu.stats.Written += int64(bytes.Count(*next, []byte("\n")))
	}
	t.mu.Unlock()
	switch {
	case err != nil && before == nil:
		t.o.Log.Error("the audit log cannot be written: its events are kept for a while, and then lost", "file", t.o.File, "error", err)
	case err == nil && before != nil:
		t.o.Log.Info("the audit log is written again", "file", t.o.File)
	}
	if err == nil {
		*next = nil
	}
	return err == nil
}
