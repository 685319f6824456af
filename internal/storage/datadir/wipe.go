package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// The journal keeps copies of records that their logs have removed. A wipe overwrites them in two steps:
//
//  1. mark notes the last journal round that can hold a record which was removed until then.
//  2. wipe releases the rounds up to that one, as any checkpoint does, and zeroes what is left of them.
//
// Between the steps, traffic usually releases and overwrites those rounds, and the second step then writes nothing. A wipe
// does not depend on the removal having ended, because it takes all records of the rounds. Nothing about wipes is
// stored: every start wipes.
const (
	// wipeAfter is the shortest time between the two steps, and wipeEvery the shortest between two wipes.
	wipeAfter = 10 * time.Second
	wipeEvery = 20 * time.Second
	// WipeDelayMax is the longest delay from a removal to its wipe, unless WipeJournal would fail. A removal may just miss
	// one wipe and wait for the next, which leaves wipeEvery for the disk's work.
	WipeDelayMax time.Duration = 3 * wipeEvery
	// unwipedMax is the number of logs that one set of removals names.
	unwipedMax = 100_000
)

// removals has the lowest removed offset of each log. With unknown, any other record may have been removed too.
type removals struct {
	from    map[kafka.TopicIDPartition]kafka.Offset
	unknown bool
}

func (r *removals) isEmpty() bool { return len(r.from) == 0 && !r.unknown }

func (r *removals) add(id kafka.TopicIDPartition, from kafka.Offset) {
	old, known := r.from[id]
	switch {
	case known:
		r.from[id] = min(old, from)
	case r.from == nil:
		r.from = map[kafka.TopicIDPartition]kafka.Offset{id: from}
	case len(r.from) < unwipedMax:
		r.from[id] = from
	default:
		r.unknown = true
	}
}

func (r *removals) addAll(other removals) {
	r.unknown = r.unknown || other.unknown
	for id, from := range other.from {
		r.add(id, from)
	}
}

// wiper schedules wipes. It has a goroutine of its own, because it waits for flush rounds, which may wait for a checkpoint.
type wiper struct {
	d         *Dir
	requested chan struct{}   // has capacity 1, and signals that something is unwiped
	asks      chan chan error // from WipeJournal; not buffered
	jobs      chan chan error // for the checkpoint goroutine; not buffered
	upTo      uint64          // the last round that can hold a record of mu.marked

	// mu is below the locks of a log and of the directory, and nothing is called under it.
	mu struct {
		sync.Mutex
		marked, recent removals // before and after the last mark
	}
}

// Unwiped returns, for each log, the lowest removed offset whose bytes the journal may still have. An entry appears before
// the removal is visible, and goes when the wipe is durable. A log with entries in holdfast.aside is listed from offset 0,
// because it does not open and so cannot say what it has removed. With `unknown`, the journal may have removed records of
// any log: from a start until its wipe, and after removals in too many logs.
func (d *Dir) Unwiped() (from map[kafka.TopicIDPartition]kafka.Offset, unknown bool) {
	var all removals
	d.wiper.mu.Lock()
	all.addAll(d.wiper.mu.marked)
	all.addAll(d.wiper.mu.recent)
	d.wiper.mu.Unlock()
	d.mu.Lock() // second, because a wipe puts entries aside before it ends
	defer d.mu.Unlock()
	for key := range d.mu.asideKeys {
		all.add(idOf(key), 0)
	}
	return all.from, all.unknown
}

// WipeJournal wipes now what Unwiped reports, and returns when that is durable. Concurrent callers share one wipe. After an
// error, Unwiped says what is left. It needs a directory that is not stepped.
func (d *Dir) WipeJournal(ctx context.Context) error {
	err := d.ask(ctx, d.wiper.asks)
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := len(d.mu.asideKeys); err == nil && n > 0 {
		return fmt.Errorf("%s keeps the records of logs that do not open (%d); repair them, or purge their topics", asideName, n)
	}
	return err
}

// note schedules a wipe for the records of a log from an offset on. It implements log.Options.Removing.
func (w *wiper) note(id kafka.TopicIDPartition, from kafka.Offset) {
	w.mu.Lock()
	w.mu.recent.add(id, from)
	w.mu.Unlock()
	clock.Signal(w.requested)
}

func (w *wiper) run() {
	d := w.d
	t := d.o.Env.Clock.NewTimer(wipeAfter)
	defer t.Stop()
	var last time.Time
	for isDue := false; ; {
		var callers []chan error
		select {
		case <-d.ctx.Done():
			return
		case <-w.requested:
			if !isDue && w.mark() {
				isDue = true
				t.Reset(max(wipeAfter, last.Add(wipeEvery).Sub(d.o.Env.Clock.Now())))
			}
			continue
		case done := <-w.asks:
			callers = w.gather(done)
			isDue = w.mark()
		case <-t.C():
		}
		var err error
		if isDue {
			err = w.wipe()
			isDue, last = false, d.o.Env.Clock.Now()
		}
		if d.Err() == nil {
			clock.Signal(w.requested) // for what has failed, or was removed since the mark
		}
		for _, done := range callers {
			done <- err
		}
	}
}

// gather returns the caller `first` and all others that wait.
func (w *wiper) gather(first chan error) []chan error {
	for callers := []chan error{first}; ; {
		select {
		case done := <-w.asks:
			callers = append(callers, done)
		default:
			return callers
		}
	}
}

// mark adds the recent removals to the next wipe, and reports whether that wipe has anything to do.
func (w *wiper) mark() bool {
	w.mu.Lock()
	w.mu.marked.addAll(w.mu.recent)
	w.mu.recent = removals{}
	isDue := !w.mu.marked.isEmpty()
	w.mu.Unlock()
	if isDue {
		_ = w.barrier() // Removed records may still be queued. An error is permanent, so wipe gets it too.
		w.upTo = w.d.noted()
	}
	return isDue
}

// barrier waits for the flush rounds that are queued or being written. In a stepped directory only the owner runs those.
func (w *wiper) barrier() error {
	if w.d.o.Stepped {
		return w.d.Err()
	}
	return w.d.Barrier(w.d.ctx)
}

// wipe takes the marked removals out of the journal.
func (w *wiper) wipe() error {
	wipeRounds := func() error { return w.d.ask(context.Background(), w.jobs) }
	if w.d.o.Stepped {
		wipeRounds = w.wipeRounds
	}
	// The barrier is for blocks that were not zeroed because a round is being written to them.
	if err := cmp.Or(wipeRounds(), w.barrier()); err != nil {
		return fmt.Errorf("wipe the journal: %w", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.marked = removals{}
	return nil
}

// wipeRounds releases and zeroes the rounds up to upTo. If some cannot be released, it still zeroes the others. It runs on
// the checkpoint goroutine.
func (w *wiper) wipeRounds() error {
	d := w.d
	before := d.journal.Usage()
	isHeld := func() bool { return d.journal.Usage().Oldest <= w.upTo }
	ok := true
	// A log that is written to during its checkpoint may hold old rounds until its next one.
	for i := 0; i < 2 && ok && isHeld() && d.Err() == nil; i++ {
		ok = d.checkpoint(w.upTo, forEntries)
	}
	if err := d.Err(); err != nil {
		return err
	}
	switch err := w.overwrite(w.yield); {
	case err != nil:
		return err
	case !ok:
		return errCheckpoint
	case isHeld():
		return errors.New("it has records of logs that are not open yet; trying again later")
	}
	d.o.Log.Debug("journal wiped", "checkpoint", before.Oldest <= w.upTo, "zeroed_bytes", d.journal.Usage().Erased-before.Erased)
	return nil
}

// yield runs between two erase steps, so that appends wait neither for journal space nor for the disk. It runs a
// checkpoint if one was requested, and otherwise pauses.
func (w *wiper) yield() error {
	select {
	case <-w.d.wanted:
		if !w.d.upkeep(false) {
			w.d.wakeCheckpoint()
		}
	default:
		w.d.pause()
	}
	return w.d.ctx.Err()
}

func (w *wiper) overwrite(between func() error) error {
	for at := int64(0); ; {
		next, done, err := w.d.journal.Erase(at, w.upTo)
		switch {
		case errors.Is(err, vfs.ErrNoSpace):
			w.d.o.Log.Warn("removed records stay in the journal until the disk has room", "error", err)
			return err
		case err != nil:
			w.d.stop(err)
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

// finish performs a pending wipe after all logs were closed cleanly, because the broker may stay down for a long time.
func (w *wiper) finish() error {
	if !w.mark() {
		return nil
	}
	if err := w.d.journal.Release(w.upTo); err != nil {
		return fmt.Errorf("wipe the journal: %w", err)
	}
	// if the disk is full, the next start tries again
	if err := w.overwrite(func() error { return nil }); !errors.Is(err, vfs.ErrNoSpace) {
		return err
	}
	return nil
}
