package datadir

import (
	"maps"
	"path"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// TestCached_UntilAStopInOrder: what was noted is known after a crash, from the moment that
// the call returned, and is forgotten by a stop in order and by nobody else.
func TestCached_UntilAStopInOrder(t *testing.T) {
	a, b := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}, kafka.TopicIDPartition{TopicID: kafka.TopicID{2}, Partition: 3}
	ground := env.NewTest(1)
	d := openAt(t, ground)
	want := func(ids ...kafka.TopicIDPartition) {
		t.Helper()
		got := maps.Clone(d.mu.cached)
		for _, id := range ids {
			if !d.MayLack(id) {
				t.Errorf("start %d: %v is forgotten", d.Identity().Starts, id)
			}
			delete(got, id)
		}
		if len(got) > 0 {
			t.Errorf("start %d: noted beside: %v", d.Identity().Starts, got)
		}
	}
	note := func(ids ...kafka.TopicIDPartition) {
		t.Helper()
		if err := d.NoteCached(ids); err != nil {
			t.Fatal(err)
		}
	}
	crash := func() {
		next := ground.Crash(1)
		_ = d.Close()
		ground = next
		d = openAt(t, ground)
	}
	note(a, b)
	if d.MayLack(a) {
		t.Error("a log that this process has is taken for one that a dead one left")
	}
	crash()
	want(a, b)
	note(a) // it goes on so
	want(a, b)
	if err := d.ForgetCached(func(id kafka.TopicIDPartition) bool { return id == b }); err != nil {
		t.Fatal(err)
	}
	crash()
	want(a)
	if err := d.Close(); err != nil { // without an epoch: something was missing
		t.Fatal(err)
	}
	d = openAt(t, ground)
	want(a)
	d.SetEpoch(3)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = openAt(t, ground)
	want()
	_ = d.Close()
}

// TestCached_ADamagedListNamesEveryLog, because it may have named any.
func TestCached_ADamagedListNamesEveryLog(t *testing.T) {
	ground := env.NewTest(1)
	d := openAt(t, ground)
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	if _, _, err := d.OpenLog("t", id, log.DefaultConfig()); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if err := vfs.WriteFile(ground.FS, path.Join("/data", cachedName), []byte("version=1\nlogs=0\nchecksum=0\n")); err != nil {
		t.Fatal(err)
	}
	if d = openAt(t, ground.Crash(1)); !d.MayLack(id) {
		t.Error("nothing is doubted")
	}
	_ = d.Close()
}
