package datadir

import (
	"cmp"
	"time"

	"holdfast/internal/platform/clock"
)

func (d *Dir) start() {
	if d.o.Stepped {
		return
	}
	d.group.Go(d.runFlush)
	d.group.Go(d.runBulk)
	d.group.Go(d.runCheckpoint)
	d.group.Go(d.runSpace)
	d.group.Go(d.runWriteback)
	d.group.Go(d.sweeper.run)
	d.group.Go(d.wiper.run)
}

// runFlush is the goroutine of the flush rounds. Nothing on its path waits for a
// timer.
func (d *Dir) runFlush() {
	for {
		select {
		case <-d.kick:
			d.turn <- struct{}{}
			d.flush(d.take())
			<-d.turn
		case <-d.bulkDone: // it ends first
			d.turn <- struct{}{}
			for d.flush(d.take()) {
			}
			return // nobody else has a turn any more
		}
	}
}

// FlushHere makes what was submitted durable on the caller's goroutine, where no round is
// under way: one that would wait for it anyway saves waking another, and being woken.
// Otherwise the next round has it. Nothing that was appended with Add waits for more. Where
// the disk stands still all of a sudden, it keeps one caller, until it goes on.
func (d *Dir) FlushHere() {
	if d.crowded.Load() || d.slow.Load() {
		d.wakeFlusher()
		return
	}
	select {
	case d.turn <- struct{}{}:
	default:
		d.wakeFlusher()
		return
	}
	defer func() { <-d.turn }()
	if !d.isShort() {
		d.wakeFlusher()
		return
	}
	d.flush(d.take())
}

// isShort reports whether the next round is one write that finds room: it does not wait for
// a checkpoint, which may take long.
func (d *Dir) isShort() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	g := d.mu.queue.next()
	return d.mu.synced == nil && len(g.fences)+len(g.notes)+len(g.waiting) <= shortMost && !d.mu.router.isTight(0) &&
		d.journal.Fits(&g.round, 2*shortMost)
}

// slowRound is more than a round takes where nothing is wrong.
const slowRound = 50 * time.Millisecond

// shortMost is how many entries a short round has besides its records, which are small.
const shortMost = 64

// checkpointRetryMax is the longest pause between checkpoints that keep failing.
const checkpointRetryMax = 2 * time.Second

// runCheckpoint is the goroutine that gives journal space back.
func (d *Dir) runCheckpoint() {
	t := d.o.Env.Clock.NewTimer(checkpointEvery)
	defer t.Stop()
	// pause is the time until a failed checkpoint is repeated, or 0 if the last one succeeded.
	var pause time.Duration
	failed := func() {
		pause = min(max(2*pause, checkpointRetry), checkpointRetryMax)
		t.Reset(pause)
	}
	for {
		wanted, rolled := d.wanted, d.rolled.many
		if pause > 0 { // Every write may ask again. The repeated checkpoint covers all logs.
			wanted, rolled = nil, nil
		}
		all := false
		select {
		case <-d.ctx.Done():
			return
		case <-wanted:
		case <-rolled:
			if !d.rolled.seal(d) {
				failed()
			}
			continue
		case done := <-d.asks:
			if d.upkeep(true) {
				done <- d.Err()
			} else {
				done <- cmp.Or(d.Err(), errCheckpoint)
			}
			continue
		case done := <-d.wiper.jobs:
			done <- d.wiper.wipeRounds()
			continue
		case <-t.C():
			all = true
			d.forLogs.Cache.Age()
		}
		switch {
		case !d.upkeep(all):
			failed()
		case all:
			if d.Err() == nil {
				d.exportPoints()
			}
			pause = 0
			t.Reset(checkpointEvery)
		}
	}
}

// runSpace is the goroutine that watches the free space.
func (d *Dir) runSpace() {
	t := d.o.Env.Clock.NewTimer(spaceEvery)
	defer t.Stop()
	for {
		select {
		case <-d.ctx.Done():
			return
		case <-d.doubt:
		case <-t.C():
			t.Reset(clock.ToNext(d.o.Env.Clock, spaceEvery))
		}
		if err := d.look(); err != nil {
			d.o.Log.Warn("cannot determine the free disk space", "error", err)
		}
	}
}
