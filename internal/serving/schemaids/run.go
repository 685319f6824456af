package schemaids

import (
	"context"
	"errors"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/schema"
)

const (
	cachedMax = 100_000
	// refreshAfter is the age at which a cached id is looked up again, because its schema may have been erased or lost.
	refreshAfter = time.Minute
	// lookupsMax bounds the running lookups. A refresh begins only below refreshesMax, to leave room for batches that wait.
	lookupsMax   = 1024
	refreshesMax = 64
)

var (
	errNoAnswer = errors.New("its leader has not answered in time, and `holdfast cluster health` may say why")
	errBusy     = errors.New("too many lookups are running")
)

// ruledID is a schema id together with the rule that it has to keep.
type ruledID struct {
	rule schema.SubjectRule
	id   schema.WireID
}

// lookup is one call to the registry. It continues after its batches have stopped waiting, so that their retries find the result.
type lookup struct {
	began time.Time
	done  chan struct{} // done is closed when fits and err are set.
	fits  bool
	err   error
}

// cache holds the ids that have passed, and looks up the others.
type cache struct {
	life  context.Context
	fits  Fits
	clock clock.Clock

	mu        sync.Mutex
	refreshAt map[ruledID]time.Time
	lookups   map[ruledID]*lookup
}

// hasPassed reports whether the id is cached, and starts its refresh if that is due.
func (c *cache) hasPassed(id ruledID) bool {
	now := c.clock.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	due, isCached := c.refreshAt[id]
	if isCached && !now.Before(due) && c.lookups[id] == nil && len(c.lookups) < refreshesMax {
		c.refreshAt[id] = now.Add(refreshAfter)
		c.startLocked(id)
	}
	return isCached
}

// await returns the registry's verdict on the id. It does not wait for a lookup that has already run for longer than Wait, so
// that retries do not hold up their connection again and again.
func (c *cache) await(id ruledID, deadline time.Time) (fits bool, _ error) {
	for isSecond := false; ; isSecond = true {
		l, isNew := c.join(id)
		if l == nil {
			return false, errBusy
		}
		timer := c.clock.NewTimer(min(deadline.Sub(c.clock.Now()), Wait-c.clock.Since(l.began)))
		select {
		case <-l.done:
			timer.Stop()
		case <-timer.C():
			return false, errNoAnswer
		}
		// A lookup that was already running may have read the registry before this batch's producer registered the schema.
		if l.fits || isNew || isSecond {
			return l.fits, l.err
		}
	}
}

// join returns the running lookup of the id, or starts one. It returns nil if there is no room.
func (c *cache) join(id ruledID) (_ *lookup, isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.lookups[id]; l != nil || len(c.lookups) >= lookupsMax {
		return l, false
	}
	return c.startLocked(id), true
}

func (c *cache) startLocked(id ruledID) *lookup {
	l := &lookup{began: c.clock.Now(), done: make(chan struct{})}
	c.lookups[id] = l
	go func() {
		defer close(l.done)
		l.fits, l.err = c.fits(c.life, id.rule, id.id.String())
		c.finish(id, l)
	}()
	return l
}

// finish stores the result of a lookup. A full cache drops an arbitrary id.
func (c *cache) finish(id ruledID, l *lookup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.lookups, id)
	if l.err != nil {
		return
	}
	delete(c.refreshAt, id)
	if !l.fits {
		return
	}
	for other := range c.refreshAt {
		if len(c.refreshAt) < cachedMax {
			break
		}
		delete(c.refreshAt, other)
	}
	c.refreshAt[id] = c.clock.Now().Add(refreshAfter)
}
