package datadir

import (
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/journal"
)

// Two lanes lead to the journal. What is small goes into the next flush round and is
// durable with it. What is synced in its segment takes the bulk lane: a group of it is
// synced by a goroutine of its own, and the next flush round then says where it is. So
// one producer's megabytes hold nobody else's small writes up.
//
// The order of each log is kept: while a log has something in the bulk lane, all of it
// goes there; what it had in a flush round before is committed before, or with it.

// One group is on its way at a time: the next one is synced when the journal has the one
// before, and grows meanwhile. Where its sync began at once, the round of a few bytes, which
// all its producers wait for, stood behind its megabytes: 15 ms instead of 3.

// wakeBulk wakes the goroutine of the bulk lane.
func (d *Dir) wakeBulk() { clock.Signal(d.bulkKick) }

// runBulk is the goroutine of the bulk lane.
func (d *Dir) runBulk() {
	defer close(d.bulkDone)
	for {
		select {
		case <-d.bulkKick:
			d.syncBulk()
		case <-d.ctx.Done():
			for d.syncBulk() {
			}
			return
		}
	}
}

// syncBulk syncs one group and hands it to the next flush round. It reports whether
// there was any.
func (d *Dir) syncBulk() bool {
	d.bulkTurn <- struct{}{}
	g := d.takeBulk()
	if g == nil {
		<-d.bulkTurn
		return false
	}
	if d.Err() == nil {
		if err := d.syncExtents(g); err != nil {
			d.stop(err)
		}
	}
	d.mu.Lock()
	d.mu.synced, d.mu.syncing = g, false
	d.mu.Unlock()
	d.wakeFlusher()
	return true
}

// takeBulk returns the group that was filled, nil when it is empty.
func (d *Dir) takeBulk() *group {
	d.mu.Lock()
	defer d.mu.Unlock()
	g := d.mu.bulk
	if g.empty() {
		return nil
	}
	d.mu.router.noteLaneWidth(len(g.slots))
	d.mu.bulk, d.mu.syncing = &group{}, true
	if len(g.slots) <= d.o.syncAllAbove && d.mu.router.roundTime() <= slowRound && !d.o.Stepped && g.putOff(d.mu.bulk) {
		d.wakeBulk()
	}
	return g
}

// shareMin is the fewest logs that are synced while others are put off.
const shareMin = 34

// putOff keeps the third of many logs that came first, moves the others to the next group, and reports whether it did.
// They grow meanwhile, and a sync costs a cloud volume about the same for 16 KB as for 48. With 100 logs, each had
// 37 KB when all were synced at once, and has 55 KB this way. Who waits for a group waits for all of it.
func (g *group) putOff(next *group) bool {
	share := max(shareMin, len(g.slots)/3)
	if len(g.slots) <= share+share/4 || len(g.waiting) > 0 {
		return false
	}
	for _, s := range g.slots[share:] {
		*next.slotOf(s.state) = s
	}
	g.slots = g.slots[:share]
	next.copied = g.copied
	return true
}

// bulkSlotLocked returns the log's part of the group that the bulk lane takes next.
func (d *Dir) bulkSlotLocked(s *logState) *slot {
	n := len(d.mu.bulk.slots)
	slot := d.mu.bulk.slotOf(s)
	if len(d.mu.bulk.slots) > n {
		s.bulk++
	}
	return slot
}

// lastLocked is the group that becomes durable after everything that was submitted.
func (d *Dir) lastLocked() *group {
	if d.mu.syncing || !d.mu.bulk.empty() {
		return d.mu.bulk
	}
	return d.mu.fill
}

// syncExtents makes the bytes of the group's extents durable in their segments. Where
// no descriptor is left it waits for one.
func (d *Dir) syncExtents(g *group) error {
	err := d.trySyncExtents(g)
	for err != nil && vfs.NoDescriptor(err) {
		if err := d.awaitDescriptor(err); err != nil {
			return err
		}
		err = d.trySyncExtents(g)
	}
	return err
}

// entries calls add for what the group has for the journal besides payloads.
func (g *group) entries(add func(*journal.Entry) error) error {
	for i := range g.slots {
		for k := range g.slots[i].later {
			if err := add(&g.slots[i].later[k].entry); err != nil {
				return err
			}
		}
	}
	for i := range g.fences {
		if err := add(&g.fences[i]); err != nil {
			return err
		}
	}
	return nil
}
