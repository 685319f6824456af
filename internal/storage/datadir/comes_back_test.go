package datadir

import (
	"fmt"
	"path"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/vfs"
)

// comesBack crashes and restarts, and checks that partition i can be created again as an empty log.
func (f *fixture) comesBack(i int) {
	f.t.Helper()
	f.reopen(5)
	topic, id := topicOf(i)
	l, _, err := f.d.OpenLog(topic, id, smallConfig())
	f.must(err)
	if high := f.d.HighWatermark(l.Key()); l.End() != 0 || high != 0 {
		f.t.Errorf("the new log ends at %d, with a high watermark of %d", l.End(), high)
	}
}

// Until the recovery points are stored without a removed log, only its journal fence shows that the log was removed
// rather than lost. A concurrent checkpoint must keep the fence.
func TestRemove_WhileThePointsAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer func() { _ = f.d.Close() }()
		f.append(0, 1, 800)
		f.barrier()
		f.ground.Disk.SetLatency(f.ground.Clock, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpWrite && strings.HasPrefix(path.Base(name), pointsName) {
				return time.Second
			}
			return 0
		})
		done := make(chan error)
		go func() { done <- f.d.Checkpoint(t.Context()) }()
		<-time.After(time.Second / 2)
		f.must(f.d.RemoveLog(t.Context(), f.logs[0]))
		f.must(<-done)
		f.append(1, 1, 800) // this flush round records the journal's new start
		f.barrier()
		f.comesBack(0)
	})
}

// A log is removed by name while it is still open and its high watermark awaits a flush round. That high watermark
// must not be written after the removal's journal fence.
func TestRemove_NothingFollowsTheFence(t *testing.T) {
	f := newFixture(t)
	defer func() { _ = f.d.Close() }()
	f.append(0, 1, 800)
	f.barrier()
	f.must(f.d.Checkpoint(t.Context()))
	f.d.Note(f.logs[0], 1)
	f.must(f.d.discard([]doomed{{key: f.logs[0].Key(), dir: f.logs[0].Dir()}}))
	f.comesBack(0)
}

// loseDirectory restarts the data directory after deleting the directory of log 0, which held a record.
func (f *fixture) loseDirectory(checkpointed bool) {
	f.t.Helper()
	f.append(0, 1, 800)
	f.barrier()
	if checkpointed {
		f.must(f.d.Checkpoint(f.t.Context()))
	}
	f.reopen(1)
	f.must(f.ground.FS.RemoveAll("/data/topic0-0"))
	f.must(f.ground.FS.SyncDir("/data"))
	topic, id := topicOf(0)
	if _, _, err := f.d.OpenLog(topic, id, smallConfig()); err == nil {
		f.t.Fatal("the log without a directory opens")
	}
	f.d.Settle()
}

// Once a partition whose directory was lost has been removed from the broker, it must not be reported as missing
// again.
func TestRemove_OfADirectoryThatWasLost(t *testing.T) {
	for _, checkpointed := range []bool{false, true} {
		t.Run(fmt.Sprintf("checkpointed: %v", checkpointed), func(t *testing.T) {
			f := newFixture(t)
			defer func() { _ = f.d.Close() }()
			f.loseDirectory(checkpointed)
			topic, id := topicOf(0)
			f.must(f.d.Remove(t.Context(), []Removal{{Topic: topic, ID: id}}))
			f.comesBack(0)
		})
	}
}

// A crash comes after the removal's journal fence, but before the file of set-aside journal entries is rewritten.
// The fence must stay until that file is free of the log's entries.
func TestRemove_WhatWasPutAsideStaysDead(t *testing.T) {
	f := newFixture(t)
	defer func() { _ = f.d.Close() }()
	f.loseDirectory(false)
	topic, id := topicOf(0)
	f.ground.Disk.Inject(vfs.Fault{Op: vfs.OpRemove, Path: asideName, Err: syscall.EMFILE})
	if f.d.Remove(t.Context(), []Removal{{Topic: topic, ID: id, Keep: true}}) == nil {
		t.Fatal("the removal was not interrupted")
	}
	f.reopen(1)
	f.d.Settle()
	f.must(f.d.Checkpoint(t.Context()))
	other := f.openNew(newLogs(1)[0])
	f.must(appendTo(f.d, other, &reported{}, 1, 800))
	f.barrier()
	f.comesBack(0)
}
