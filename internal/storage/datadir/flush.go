package datadir

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
)

var errNotOpen = errors.New("the log is not open in this directory")

// Syncing many segments: syncsAtOnce side by side; from syncAllAbove on one call
// for the whole file system is faster. From syncsShared on, they share one commit of the file system.
const (
	syncsShared  = 16
	syncsAtOnce  = 32
	syncAllAbove = 300
)

// take returns the group of the next flush round, with what the bulk lane has synced unless that has to follow a
// later round. The logs of those may use the short way again: what they
// submit from here on is in a later round. Where there is nothing to make durable, nothing is
// taken: notes of high watermarks stay for the round that comes.
func (d *Dir) take() *group {
	d.mu.Lock()
	defer d.mu.Unlock()
	q, b := &d.mu.queue, d.mu.synced
	if q.next().empty() && b == nil {
		return &nothing
	}
	due := b != nil && (b.after <= q.first || d.o.Plants(mutantLaneFirst))
	g := q.take()
	if due {
		g.synced, d.mu.synced = b, nil
		for i := range b.slots {
			b.slots[i].state.bulk--
		}
		d.leaveLaneLocked()
	}
	if !q.next().empty() || d.mu.synced != nil {
		d.wakeFlusher()
	}
	return g
}

// nothing is a group that stays empty.
var nothing group

// flush makes one group durable and reports it. It reports whether there was
// anything to do.
func (d *Dir) flush(g *group) bool {
	if g.empty() {
		return false
	}
	d.crowded.Store(g.appends > 1)
	began := d.o.Env.Clock.Now()
	if d.o.Plants(mutantAckFirst) {
		g.report()
	}
	first, last, err := d.commit(g)
	if g.synced != nil && !d.o.Stepped {
		<-d.bulkTurn
	}
	if err == nil {
		err = d.Err()
	}
	if err != nil {
		d.stop(err)
		g.refuse(d.Err())
		g.reset()
		return true
	}
	if last > 0 {
		took := d.o.Env.Clock.Since(began)
		d.note(g, first, last, took)
		d.stats.Rounds.Add(1)
		d.stats.Nanoseconds.Add(int64(took))
		d.stats.noteFsync(took)
		d.slow.Store(took > slowRound)
	} else {
		d.requeueNotes(g)
	}
	g.report()
	g.reset()
	d.watchRing()
	return true
}

// report tells every partition of the group its durable end, and those who wait.
func (g *group) report() {
	for i := range g.slots {
		if s := &g.slots[i]; s.target != nil {
			s.target.Flushed(s.end)
		}
	}
	if g.synced != nil {
		g.synced.report()
	}
	for _, target := range g.refused {
		target.Failed(errNotOpen)
	}
	for _, done := range g.waiting {
		done <- nil
	}
}

// refuse tells everybody in the group that it will not become durable.
func (g *group) refuse(err error) {
	for i := range g.slots {
		if s := &g.slots[i]; s.target != nil {
			s.target.Failed(err)
		}
	}
	if g.synced != nil {
		g.synced.refuse(err)
	}
	for _, target := range g.refused {
		target.Failed(err)
	}
	for _, done := range g.waiting {
		done <- err
	}
}

// commit writes the journal rounds that make the group durable, as a rule one. It returns their sequence numbers, 0 when there
// is nothing but a barrier.
func (d *Dir) commit(g *group) (first, last uint64, err error) {
	if err := d.Err(); err != nil {
		return 0, 0, err
	}
	write := func() error {
		seq, err := d.write(&g.round)
		if first == 0 {
			first = seq
		}
		last = seq
		g.round.Reset()
		return err
	}
	add := func(e *journal.Entry) error {
		if !g.round.Fits(0) {
			if err := write(); err != nil {
				return err
			}
		}
		g.round.Add(e, nil)
		return nil
	}
	if g.synced != nil {
		if err := g.synced.entries(add); err != nil {
			return 0, 0, err
		}
	}
	if err := g.entries(add); err != nil { // fences: they are behind everything
		return 0, 0, err
	}
	if g.round.Len() > 0 || first != 0 { // not for their own sake
		notes := d.noteEntries(g)
		for i := range notes {
			if err := add(&notes[i]); err != nil {
				return 0, 0, err
			}
		}
	}
	if g.round.Len() > 0 {
		err = write()
	}
	return first, last, err
}

// write commits a round. When the ring is full it waits for a checkpoint, which
// is the only way to keep the promise; it is counted, so that it shows. A full
// disk may keep a checkpoint from ending: then this waits until there is space,
// and so does whoever waits for an acknowledgement.
func (d *Dir) write(r *journal.Round) (uint64, error) {
	seq, err := d.journal.Commit(r)
	if !errors.Is(err, journal.ErrFull) {
		return seq, err
	}
	d.stats.JournalFull.Add(1)
	d.stuck.Store(true)
	defer d.stuck.Store(false)
	for errors.Is(err, journal.ErrFull) {
		d.wakeCheckpoint()
		if d.o.Stepped && !d.upkeep(false) {
			return 0, fmt.Errorf("nothing gives the ring space back: %w", err)
		}
		select {
		case <-d.freed:
		case <-d.ctx.Done():
			return 0, fmt.Errorf("closing: %w", err)
		}
		if err := d.Err(); err != nil {
			return 0, err
		}
		seq, err = d.journal.Commit(r)
	}
	return seq, err
}

// retryPause is how long a flush round waits for a file descriptor, or for free space.
const retryPause = 20 * time.Millisecond

// mayRetry reports whether a sync may not have begun, for want of a file descriptor or of space for the bytes that were in
// memory. Trying again is then no second sync. A sync that has itself found the disk full has stopped the directory.
func mayRetry(err error) bool { return vfs.NoDescriptor(err) || errors.Is(err, vfs.ErrNoSpace) }

// awaitRetry waits a moment after an error of mayRetry. It returns an error if the directory has stopped or closes.
func (d *Dir) awaitRetry(cause error) error {
	if !vfs.NoDescriptor(cause) {
		d.lookSoon()
	} else if d.stats.NoDescriptor.Add(1)%64 == 1 {
		d.o.Log.Warn("no file descriptors left; writes are waiting for one. Raise the limit of open files", "dir", d.o.Dir, "error", cause)
	}
	d.o.Env.Clock.Sleep(retryPause)
	if d.ctx.Err() != nil {
		return fmt.Errorf("closing: %w", cause)
	}
	return d.Err()
}

// trySyncExtents is syncExtents, once. It returns an error of mayRetry only if all errors are such.
func (d *Dir) trySyncExtents(g *group) error {
	segments, gap, apart := g.segments()
	if len(segments) == 0 && !gap || d.o.Plants(mutantSkipBulkSync) {
		return nil
	}
	d.stats.BulkSyncs.Add(int64(len(segments)))
	began := d.o.Env.Clock.Now()
	defer func() { d.stats.noteFsync(d.o.Env.Clock.Since(began)) }()
	if (gap || len(segments) > d.o.SyncAllAbove) && d.bulkWhole != nil && !apart {
		for _, s := range segments {
			if err := s.WriteOut(); err != nil { // what is in memory only no sync reaches
				return err
			}
		}
		logs := make([]*logState, len(g.slots))
		for i := range g.slots {
			logs[i] = g.slots[i].state
			if err := logs[i].log.WritePieces(); err != nil {
				return err
			}
		}
		// An error may be another program's. Each segment's own sync finds its own.
		if d.bulkWhole.sync(logs) == nil {
			segments = nil
		}
	}
	if gap {
		// Segments before those of the group may hold what nobody has synced, and what was
		// lost in an earlier sync of the whole, which others have survived: their own tell.
		for i := range g.slots {
			if s := &g.slots[i]; s.gap {
				if err := s.state.log.Sync(); err != nil {
					return err
				}
			}
		}
	}
	return d.syncParallel(segments)
}

// segments lists the segments of the group's extents, each once: those of one
// log follow each other. apart: some are on another file system.
func (g *group) segments() (segments []*log.Segment, gap, apart bool) {
	for i := range g.slots {
		gap, apart = gap || g.slots[i].gap, apart || g.slots[i].state.apart
		for k := range g.slots[i].later {
			s := g.slots[i].later[k].segment
			if n := len(segments); s != nil && (n == 0 || segments[n-1] != s) {
				segments = append(segments, s)
			}
		}
	}
	return segments, gap, apart
}

func (d *Dir) syncParallel(segments []*log.Segment) error {
	if len(segments) == 0 {
		return nil
	}
	if last := len(segments) - 1; last >= syncsShared {
		// The disk has them all before the first sync ends, and one commit of the file system covers most of them.
		for _, s := range segments {
			s.BeginSync()
		}
		if err := segments[last].SyncData(); err != nil {
			return err
		}
		segments = segments[:last]
	}
	errs := make([]error, len(segments))
	places := make(chan struct{}, syncsAtOnce)
	var all sync.WaitGroup
	for i, s := range segments[1:] {
		if d.o.Stepped {
			errs[i+1] = s.SyncData()
			continue
		}
		places <- struct{}{}
		all.Go(func() {
			errs[i+1] = s.SyncData()
			<-places
		})
	}
	errs[0] = segments[0].SyncData()
	all.Wait()
	// Beside a sync that failed, one that may be retried is not worth a word.
	if final := slices.DeleteFunc(slices.Clone(errs), mayRetry); errors.Join(final...) != nil {
		return errors.Join(final...)
	}
	return errors.Join(errs...)
}

// note remembers which rounds hold entries of which log.
func (d *Dir) note(g *group, first, last uint64, took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.noted = last
	bytes := d.noteSlotsLocked(g, first, last)
	d.mu.router.flushed(bytes, took)
	if g.synced != nil {
		bytes += d.noteSlotsLocked(g.synced, first, last)
	}
	for _, s := range g.notes {
		d.holdLocked(s, first, last)
	}
	d.mu.router.saturation.becameDurable(bytes)
	d.stats.Bytes.Add(bytes)
	d.reread.Add(bytes)
}

// holdLocked notes that rounds of the journal hold entries of a log.
func (d *Dir) holdLocked(s *logState, first, last uint64) {
	if s.oldest == 0 {
		s.oldest = first
		if d.mu.logs[s.log] == s { // else it was removed meanwhile
			d.mu.held[s] = struct{}{}
		}
	}
	s.newest = last
}

// noteSlotsLocked returns how many bytes the group had.
func (d *Dir) noteSlotsLocked(g *group, first, last uint64) (bytes int64) {
	for i := range g.slots {
		s := g.slots[i].state
		d.holdLocked(s, first, last)
		own := g.slots[i].small
		d.sendLocked(s, g.slots[i].small)
		for k := range g.slots[i].later {
			own += g.slots[i].later[k].entry.Length
		}
		s.lag.add(own)
		bytes += own
	}
	return bytes
}

// stop ends all acknowledgements of this directory. The first error counts.
func (d *Dir) stop(err error) {
	if errors.Is(err, vfs.ErrNoSpace) { // The advice is needed because a full disk usually passes without a restart.
		err = fmt.Errorf("%w; free some space, then restart the broker", err)
	}
	if d.failed.CompareAndSwap(nil, &stopped{err: fmt.Errorf("data directory %s has stopped: %w", d.o.Dir, err)}) {
		d.o.Log.Error("the data directory has failed: no more writes are acknowledged, and reads continue; repair the disk, then restart the broker",
			"dir", d.o.Dir, "error", err)
		d.wakeFlusher()
		d.signalFreed() // whoever waits for space finds the error
		d.forgetLife()
	}
}
