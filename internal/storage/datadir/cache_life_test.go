package datadir

import (
	"path"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// TestCacheLife_WhatAnUncleanStopMeans: after kill -9 everything is there, and synced; after a
// power cut, a failed sync or a start by a program that does not know the note it may not be.
func TestCacheLife_WhatAnUncleanStopMeans(t *testing.T) {
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{1}}
	begin := func(t *testing.T) (*env.Test, *Dir) {
		ground := env.NewTest(1)
		d := openAt(t, ground)
		if err := d.NoteCached([]kafka.TopicIDPartition{id}); err != nil {
			t.Fatal(err)
		}
		if _, _, err := d.OpenLog("t", id, log.DefaultConfig()); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFile(ground.FS, "/data/t-0/late", []byte("x")); err != nil {
			t.Fatal(err)
		}
		f, err := ground.FS.OpenFile("/data/t-0/late", vfs.Write)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte("late"), 0); err != nil {
			t.Fatal(err)
		}
		return ground, d
	}
	want := func(t *testing.T, d *Dir, kept bool) {
		t.Helper()
		if d.CacheKept() != kept || d.MayLack(id) == kept {
			t.Errorf("start %d: kept %v, may lack %v, want %v", d.Identity().Starts, d.CacheKept(), d.MayLack(id), kept)
		}
	}
	t.Run("kill", func(t *testing.T) {
		ground, d := begin(t)
		for seed := range uint64(3) { // also a process that dies at once
			ground = ground.Kill(seed)
			_ = d.Close()
			d = openAt(t, ground)
			want(t, d, true)
		}
		ground = ground.Crash(1)
		_ = d.Close()
		if b, err := vfs.ReadFile(ground.FS, "/data/t-0/late", 10); err != nil || string(b) != "late" {
			t.Errorf("what was said to be whole was not synced: %q, %v", b, err)
		}
		d = openAt(t, ground)
		want(t, d, false)
		// Nobody was told of the loss yet: it is still one after kill -9.
		ground = ground.Kill(9)
		_ = d.Close()
		d = openAt(t, ground)
		want(t, d, false)
		d.NoteCacheLife()
		ground = ground.Kill(10)
		_ = d.Close()
		d = openAt(t, ground)
		want(t, d, true)
		_ = d.Close()
	})
	t.Run("a failed write before", func(t *testing.T) {
		ground, d := begin(t)
		d.stop(vfs.ErrNoSpace)
		ground = ground.Kill(1)
		_ = d.Close()
		d = openAt(t, ground)
		want(t, d, false)
		_ = d.Close()
	})
	t.Run("a failed sync at the start", func(t *testing.T) {
		ground, d := begin(t)
		ground = ground.Kill(1)
		_ = d.Close()
		ground.Disk.Inject(vfs.Fault{Op: vfs.OpSync, Path: "late"})
		d = openAt(t, ground)
		if want(t, d, false); d.Err() == nil {
			t.Error("the directory goes on")
		}
		ground = ground.Kill(2)
		_ = d.Close()
		d = openAt(t, ground)
		want(t, d, false)
		_ = d.Close()
	})
	t.Run("another program between", func(t *testing.T) {
		ground, d := begin(t)
		note, err := vfs.ReadFile(ground.FS, path.Join("/data", lifeName), lifeMax)
		if err != nil {
			t.Fatal(err)
		}
		ground = ground.Kill(1)
		_ = d.Close()
		d = openAt(t, ground)
		if err := vfs.WriteFile(ground.FS, path.Join("/data", lifeName), note); err != nil {
			t.Fatal(err)
		}
		ground = ground.Kill(2)
		_ = d.Close()
		d = openAt(t, ground)
		want(t, d, false)
		_ = d.Close()
	})
}
