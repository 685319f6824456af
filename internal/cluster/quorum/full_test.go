package quorum

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// leave takes every free block but n bytes.
func leave(t *testing.T, g *env.Test, n int64) {
	t.Helper()
	fill(t, g)
	f, err := g.FS.OpenFile("data/filler", vfs.Write)
	must(t, err)
	size, err := f.Size()
	must(t, err, f.Truncate(size-n), f.SyncData(), f.Close())
}

// TestFullDisk_OneBatchIsMoreThanIsLeft: a full disk refuses, it never ends the
// quorum, also where the commands of one batch fit one by one and not together.
func TestFullDisk_OneBatchIsMoreThanIsLeft(t *testing.T) {
	g := env.NewTest(1)
	g.Disk.SetCapacity(64 << 20)
	r, err := openRig(t, g)
	must(t, err)
	r.must(register(1))
	must(t, r.store.reserve.release())
	leave(t, g, marginBytes+256<<10)

	var batch []controller.Command
	for n := range 20 { // about 0.5 MiB each
		batch = append(batch, create(fmt.Sprintf("wide%d", n), controller.NewPartitionsMax/2))
	}
	_, errs := r.submit(batch...)
	done := 0
	for n, err := range errs {
		switch {
		case err == nil:
			done++
		case !errors.Is(err, ErrNoSpace):
			t.Errorf("command %d: %v", n, err)
		}
	}
	if done == 0 || done == len(batch) {
		t.Errorf("%d of %d commands were carried out", done, len(batch))
	}
	must(t, g.FS.Remove("data/filler"))
	r.must(create("after", 1))
	must(t, r.close(false))
}

// TestFullDisk_SnapshotWaits: without space for a snapshot the entries stay, the
// quorum goes on, and the half-written file does not lie around.
func TestFullDisk_SnapshotWaits(t *testing.T) {
	g := env.NewTest(1)
	g.Disk.SetCapacity(64 << 20)
	r, err := openRig(t, g)
	must(t, err)
	r.must(register(1))
	for n := range 8 {
		r.must(create(fmt.Sprintf("wide%d", n), controller.NewPartitionsMax))
	}
	snapIndex := r.store.snapIndex
	must(t, r.store.reserve.release())
	leave(t, g, marginBytes+64<<10)
	r.store.bytes = 1 << 30 // a snapshot is due
	must(t, r.maybeSnapshot())
	if r.store.snapIndex != snapIndex {
		t.Fatalf("there was space for a snapshot at %d", r.store.snapIndex)
	}
	entries, err := g.FS.ReadDir(path.Join("data", StateDirectory))
	must(t, err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name, ".tmp") {
			t.Errorf("%s lies around", e.Name)
		}
	}
	r.must(create("still", 1))
	must(t, g.FS.Remove("data/filler"))
	for range snapshotRetryTicks {
		must(t, r.tick(), r.drain())
	}
	if r.store.snapIndex == snapIndex {
		t.Error("no snapshot was taken when there was space again")
	}
	must(t, r.close(false))
}

// TestFullDisk_AnEntryWaitsForSpace: the data of others takes the space between
// decision and write. The entry waits, nobody is answered, what comes meanwhile is
// refused; with space it goes on where it was. A restart in between loses nothing
// that was answered.
func TestFullDisk_AnEntryWaitsForSpace(t *testing.T) {
	for _, restart := range []bool{false, true} {
		g := env.NewTest(1)
		g.Disk.SetCapacity(64 << 20)
		r, err := openRig(t, g)
		must(t, err)
		r.must(register(1))
		var topic string
		for n := 0; ; n++ { // until the next entry needs a block of its own
			must(t, r.store.reserve.release())
			waits := newSubmission(create(fmt.Sprintf("wide%d", n), 1000))
			r.propose(slices.Values([]*submission{waits}))
			fill(t, g)
			must(t, r.drain())
			if r.stalled != nil {
				topic = fmt.Sprintf("wide%d", n)
				break
			}
			must(t, g.FS.Remove("data/filler"), r.store.reserve.establish())
		}
		offset := r.image.Offset()
		for range 5 {
			must(t, r.tick(), r.drain())
		}
		if _, errs := r.submit(create("meanwhile", 1)); !errors.Is(errs[0], ErrNoSpace) || r.image.Offset() != offset || r.image.TopicByName(topic) != nil {
			t.Fatalf("refused with %v, image at %d after %d", errs[0], r.image.Offset(), offset)
		}
		must(t, g.FS.Remove("data/filler"))
		early := newSubmission(create("early", 1)) // there is space, and the one before still waits
		r.propose(slices.Values([]*submission{early}))
		if !errors.Is(early.err, ErrNoSpace) {
			t.Errorf("an entry overtakes the one that waits: %v", early.err)
		}
		if restart {
			r.failWaiting(ErrClosed)
			r, err = openRig(t, g.Crash(2))
			must(t, err)
		} else {
			must(t, r.drain())
			if r.stalled != nil || r.image.TopicByName(topic) == nil || len(r.waiting) > 0 {
				t.Fatalf("the entry did not go on: %d wait", len(r.waiting))
			}
		}
		r.must(create("after", 1))
		must(t, foldEqual(r.core), r.close(false))
	}
}

// TestFullDisk_TheReportOfASnapshotCounts: a leader that waits for disk space hears nobody,
// but how a snapshot went is said only once: without it, the member that needs one would get
// nothing more.
func TestFullDisk_TheReportOfASnapshotCounts(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 3)
	c := newCluster(t, 3, nil)
	for _, s := range c.members {
		s.g.Disk.SetCapacity(64 << 20)
	}
	var held []Message // snapshots on their way
	holding := false
	pump := func(ticks int) {
		for range ticks {
			for _, s := range c.members {
				must(t, s.core.tick(), s.core.settle())
			}
			for k := 0; len(c.wire) > 0 && k < 1000; k++ {
				m := c.wire[0]
				c.wire = c.wire[1:]
				switch to := c.members[m.To-1]; {
				case to == c.cut:
					c.report(m, false)
				case m.Snapshot && holding:
					held = append(held, m)
				default:
					d, err := decodeMail(m.Bytes)
					must(t, err)
					to.core.take(d)
					must(t, to.core.settle())
					c.report(m, true)
				}
			}
		}
	}
	pump(100)
	leader := c.members[slices.IndexFunc(c.members, func(s *seat) bool { return s.core.leading })]
	r := &rig{t: t, g: leader.g, core: leader.core}
	r.propose(slices.Values([]*submission{newSubmission(register(1))}))
	pump(5)
	late := c.members[(leader.id+1)%3]
	c.cut = late
	for range 22 {
		var batch []*submission
		for range 50 {
			batch = append(batch, newSubmission(controller.AllocateProducerIDs{Broker: 1, Epoch: r.image.Broker(1).Epoch}))
		}
		r.propose(slices.Values(batch))
		pump(5)
	}
	must(t, r.takeSnapshot())
	holding, c.cut = true, nil
	for k := 0; k < 100 && len(held) == 0; k++ {
		pump(1)
	}
	if len(held) == 0 {
		t.Fatal("the late member needs no snapshot")
	}
	for n := 0; r.stalled == nil; n++ {
		must(t, r.store.reserve.release())
		r.propose(slices.Values([]*submission{newSubmission(create(fmt.Sprint("wide", n), 1000))}))
		fill(t, leader.g)
		must(t, r.drain())
		if r.stalled == nil {
			must(t, leader.g.FS.Remove("data/filler"), r.store.reserve.establish())
			pump(1)
		}
	}
	holding = false
	for _, m := range held {
		c.report(m, false) // it was lost
	}
	must(t, leader.g.FS.Remove("data/filler"), r.settle())
	pump(2000)
	if late.core.image.Offset() != leader.core.image.Offset() {
		t.Errorf("the late member is at %d, the leader at %d", late.core.image.Offset(), leader.core.image.Offset())
	}
}
