package archiver

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

// The pause of a chore that fails doubles from the first to the last, and is never longer than that between two sweeps.
const (
	choreFirst = 5 * time.Second
	choreLast  = time.Hour
)

// errNotNow puts a deletion off for a reason that passes, or that the status shows anyway.
var errNotNow = errors.New("nothing may be deleted now")

// chore is one kind of deletion: when it is tried again, and what the status says of it. It is safe for concurrent use.
type chore struct {
	s  *Service
	of archivecall.Chore

	mu         sync.Mutex
	left       int
	behindFrom time.Time
	trouble    *objects.Error
	failsFrom  time.Time
	triedAt    time.Time
	pause      time.Duration
}

// isDue reports whether its pause is over. A full store cannot wait for long.
func (c *chore) isDue() bool {
	c.mu.Lock()
	since, pause := c.s.now().Sub(c.triedAt), c.pause
	c.mu.Unlock()
	return since >= min(pause, c.s.sweepEvery()) || since >= sweepAgain && c.s.isFull()
}

// noteLeft says how much is still to do.
func (c *chore) noteLeft(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.left == 0 {
		c.behindFrom = c.s.now()
	}
	c.left = n
}

// noteTry takes the first failure of a try, or nil. It logs a cause once, however often that is met.
func (c *chore) noteTry(ctx context.Context, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.triedAt = c.s.now()
	switch why := objects.ErrorOf(err); {
	case err == nil:
		c.trouble, c.pause = nil, 0
	case errors.Is(err, errNotNow) || ctx.Err() != nil:
		c.pause = max(c.pause, choreFirst)
	default:
		if c.trouble == nil {
			c.failsFrom = c.triedAt
		}
		if c.trouble == nil || c.trouble.Cause != why.Cause {
			c.s.o.Log.Warn("objects of the archive cannot be deleted, and stay until the next try", "of", c.of, "cause", why.Cause,
				"error", why.Text)
		}
		c.trouble, c.pause = why, min(max(2*c.pause, choreFirst), choreLast)
	}
}

// forget is for a chore that is done, or is no longer this broker's.
func (c *chore) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left, c.trouble, c.pause = 0, nil, 0
}

func (c *chore) fillStatus(w *archivecall.Work) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d, now := archivecall.Deletion{Of: c.of, Left: c.left, Trouble: c.trouble}, c.s.now()
	if c.left > 0 {
		d.Behind = now.Sub(c.behindFrom)
	}
	if c.trouble != nil {
		d.Troubled = now.Sub(c.failsFrom)
	}
	if c.left > 0 || c.trouble != nil {
		w.Deletions = append(w.Deletions, d)
	}
}

// failuresInARow is how many items may fail as if the store did, before the others wait for the next try.
const failuresInARow = 3

// ofAll is an error that is not about one item.
type ofAll struct{ error }

func (e ofAll) Unwrap() error { return e.error }

// workOff does each item, whatever becomes of the others. It returns the first error, and the items that are left: first those that it
// has not come to, so that the same ones never stop it twice. It tells c of its progress, which may be nil.
func workOff[T any](todo []T, c *chore, do func(T) error) (left []T, first error) {
	var failed []T
	tell := func() {
		if c != nil {
			c.noteLeft(len(todo) + len(failed))
		}
	}
	for inARow := 0; len(todo) > 0 && inARow < failuresInARow; todo = todo[1:] {
		tell()
		err := do(todo[0])
		if _, isOfAll := errors.AsType[ofAll](err); isOfAll || errors.Is(err, errNotNow) {
			first = cmp.Or(first, err)
			break
		}
		if inARow++; !mayBeOfStore(err) {
			inARow = 0
		}
		if err != nil {
			first, failed = cmp.Or(first, err), append(failed, todo[0])
		}
	}
	tell()
	return slices.Concat(todo, failed), first
}

func mayBeOfStore(err error) bool {
	cause := objects.CauseOf(err)
	return objects.StopsDeletions(err) && !cause.IsDamage() && cause != archivecall.Refused
}
