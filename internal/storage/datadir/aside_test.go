package datadir

import (
	"bytes"
	"path"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/platform/vfs"
)

// setAside replaces log 0, whose last records are in the journal only, by an empty one.
func (f *fixture) setAside() (dir string) {
	f.t.Helper()
	topic, id := topicOf(0)
	f.must(f.d.Remove(f.t.Context(), []Removal{{Topic: topic, ID: id, Keep: true}}))
	entries, err := f.ground.Env.FS.ReadDir("/data")
	f.must(err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name, damagedSuffix) {
			return path.Join("/data", e.Name)
		}
	}
	f.t.Fatal("nothing was set aside")
	return ""
}

// reopen starts anew after a crash, and opens no log.
func (f *fixture) reopen(seed uint64) {
	f.t.Helper()
	f.ground = f.ground.Crash(seed)
	_ = f.d.Close()
	f.o.Env = f.ground.Env
	var err error
	f.d, err = Open(f.o)
	f.must(err)
}

// TestRemove_KeepsWhatOnlyTheJournalHad: what is set aside may be the last copy.
func TestRemove_KeepsWhatOnlyTheJournalHad(t *testing.T) {
	f := newFixture(t)
	defer func() { _ = f.d.Close() }()
	f.append(0, 7, 800)
	f.barrier()
	_, want := f.told[0].promise()
	f.reopen(1)
	dir := f.setAside()
	kept, err := vfs.ReadFile(f.ground.Env.FS, path.Join(dir, JournalRest, "00000000000000000000.log"), 1<<20)
	if err != nil || !bytes.Equal(kept, want) {
		t.Errorf("%d bytes of %d are kept: %v", len(kept), len(want), err)
	}
}

// TestSettle_WhatIsSetAsideTakesNothing: it has the key of the log that took its place.
func TestSettle_WhatIsSetAsideTakesNothing(t *testing.T) {
	f := newFixture(t)
	defer func() { _ = f.d.Close() }()
	f.append(0, 1, 800)
	f.barrier()
	f.reopen(1)
	f.setAside()
	topic, id := topicOf(0)
	l, _, err := f.d.OpenLog(topic, id, smallConfig())
	f.must(err)
	f.logs[0] = l
	f.append(0, 2, 800)
	f.barrier()
	end := l.End()
	f.reopen(2)
	works := f.ground.Disk.Inject(vfs.Fault{Op: vfs.OpOpen | vfs.OpCreate, Path: "/data/" + topic + "-0/*", Err: syscall.EMFILE})
	if _, _, err := f.d.OpenLog(topic, id, smallConfig()); err == nil {
		t.Fatal("the log opens without a descriptor")
	}
	works()
	f.d.Settle()
	l, _, err = f.d.OpenLog(topic, id, smallConfig())
	f.must(err)
	if l.End() != end {
		t.Errorf("LOST: the log ends at %d, acknowledged up to %d", l.End(), end)
	}
}
