package console

import (
	"container/list"
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

// What all pages of a console may use together, however many look.
const (
	// keptBytesMax bounds the cached values of all seats.
	keptBytesMax = 32 << 20
	// answerBytesMax bounds one answer of a broker to a page, and half of it one fetch.
	answerBytesMax = 32 << 20
	// So many values of one type are loaded at once, and so many requests of one route are worked on. Types and routes do not
	// wait for each other: a frozen broker holds some of them up for seconds.
	loadsAtOnce, pagesAtOnce = 2, 8
	// turnWait is how long a request waits for a turn. A load waits longer, and serves the next request.
	turnWait, loadTurnWait = 10 * time.Second, 30 * time.Second
)

// budget is shared by the caches of all seats. The zero value is unused.
type budget struct {
	mu    sync.Mutex // guards the entries of those caches, too
	lanes map[string]lane
	kept  list.List // of *entry with a value, the last used first
	bytes int
}

// laneOf is where the loads of a type take turns.
func (b *budget) laneOf(kind string) lane {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.lanes == nil {
		b.lanes = map[string]lane{}
	}
	if b.lanes[kind] == nil {
		b.lanes[kind] = make(lane, loadsAtOnce)
	}
	return b.lanes[kind]
}

// keepLocked gives an entry its value, and takes theirs from those that were used longest ago. The new one stays in any case:
// a page that does not wait for it would never get it.
func (b *budget) keepLocked(e *entry, l *loading) {
	b.dropLocked(e)
	for b.kept.Len() > 0 && b.bytes+l.bytes > keptBytesMax {
		b.dropLocked(b.kept.Back().Value.(*entry))
	}
	e.last, e.place = l, b.kept.PushFront(e)
	b.bytes += l.bytes
}

func (b *budget) dropLocked(e *entry) {
	if e.last == nil {
		return
	}
	b.kept.Remove(e.place)
	b.bytes -= e.last.bytes
	e.last, e.place = nil, nil
}

// lane lets as many in as its capacity, in the order in which they come.
type lane chan struct{}

// enter returns what ends the turn, and may be called again.
func (l lane) enter(ctx context.Context, c clock.Clock, wait time.Duration) (leave func(), err error) {
	t := c.NewTimer(wait)
	defer t.Stop()
	select {
	case l <- struct{}{}:
		return sync.OnceFunc(func() { <-l }), nil
	case <-t.C():
		return nil, errBusy
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
