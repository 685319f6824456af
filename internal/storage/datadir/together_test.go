package datadir

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// What is appended while many logs are synced together is not covered by that: the
// journal must keep it. Found by a review.
func TestCheckpoint_KeepsWhatCameMeanwhile(t *testing.T) {
	story := func(t *testing.T, m mutant) (lost error) {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.d.Close())
			f.o.SyncAllAbove, f.o.mutant = 1, m
			f.open()
			f.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
				if op == vfs.OpSync && name == f.o.Dir {
					return time.Second
				}
				return 0
			})
			for i := range f.logs {
				f.append(i, 0, 800)
			}
			f.barrier()
			done := make(chan error, 1)
			go func() { done <- f.d.Checkpoint(context.Background()) }()
			f.o.Env.Clock.Sleep(100 * time.Millisecond)
			for i := range f.logs {
				f.append(i, 1, 800)
			}
			f.barrier()
			f.must(<-done)
			next := f.ground.Crash(1)
			_ = f.d.Close() // ends its goroutines; the disk is gone
			lost = verifyPromises(next, mutantNone, f.told, false)
		})
		return lost
	}
	if err := story(t, mutantNone); err != nil {
		t.Error(err)
	}
	if story(t, mutantSeenLate) == nil {
		t.Error("a checkpoint that gives back what it does not cover was not found out")
	}
}

// With many logs, a stop and the start after a crash sync the file system as a whole, and not
// each log. A power cut right after the stop takes nothing.
func TestTogether_StopsAndStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.must(f.d.Close())
		f.o.SyncAllAbove = 1
		f.open()
		const many = 50
		var list []NewLog
		for i := range many {
			n := NewLog{Topic: "idle", Config: log.DefaultConfig()}
			n.ID.TopicID, n.ID.Partition = kafka.TopicID{9}, kafka.PartitionIndex(i)
			list = append(list, n)
			f.openNew(n)
		}
		for i := range f.logs {
			f.append(i, 0, 800)
		}
		f.barrier()
		f.must(f.d.Checkpoint(t.Context())) // it notes for the first time what each log is
		syncs := 0
		count := func(op vfs.Op, _ string, _ int) time.Duration {
			if op&(vfs.OpSync|vfs.OpSyncDir) != 0 {
				syncs++
			}
			return 0
		}
		f.crash(2)
		f.ground.Disk.SetLatency(clock.Real{}, count)
		for _, n := range list {
			f.openNew(n)
		}
		if syncs >= many {
			t.Errorf("a start after a crash syncs %d times for %d idle logs", syncs, many)
		}
		f.ground.Disk.SetLatency(clock.Real{}, nil)
		syncs = 0
		f.append(0, 1, 800)
		f.barrier()
		f.ground.Disk.SetLatency(clock.Real{}, count)
		f.must(f.d.Close())
		if syncs >= many {
			t.Errorf("a stop with %d idle logs needs %d syncs", many, syncs)
		}
		if err := verifyPromises(f.ground.Crash(1), mutantNone, f.told, false); err != nil {
			t.Errorf("a power cut after the stop: %v", err)
		}
	})
}

// TestTogether_BusyLogsWriteNoSmallFiles: while many logs get a little each, a checkpoint writes
// their records and nothing else of them. That is enough for every crash, and the rest follows when
// they have grown, or are left alone.
func TestTogether_BusyLogsWriteNoSmallFiles(t *testing.T) {
	f := newFixture(t)
	defer func() { _ = f.d.Close() }()
	f.o.SyncAllAbove, f.o.indexLagMax = 1, 1
	f.crash(1)
	var notes atomic.Int64
	watch := func() {
		f.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpWrite && name == "/data/topic0-0/holdfast.state" {
				notes.Add(1)
			}
			return 0
		})
	}
	round := func(n int) {
		for i := range f.logs {
			f.append(i, n, 800)
		}
		f.barrier()
		f.must(f.d.Checkpoint(t.Context()))
		if u := f.d.Usage(); u.Used > 0 {
			t.Fatalf("round %d: %d bytes of the journal are in use", n, u.Used)
		}
	}
	round(0) // the leader epoch is new
	watch()
	const rounds = 200 // of a KiB
	for n := range rounds {
		round(n)
		if n%50 == 25 {
			f.crash(uint64(n))
			f.verify(0)
			watch()
		}
	}
	if n := notes.Swap(0); n < 2 || n > 6 {
		t.Errorf("the note was written %d times in %d checkpoints", n, rounds)
	}
	f.must(f.d.Checkpoint(t.Context()))
	if notes.Load() != 1 {
		t.Error("a log that is left alone does not get its note")
	}
}

// TestSubmit_ManySmallLogsStayInTheJournal: a round of megabytes syncs no segment for a few bytes.
func TestSubmit_ManySmallLogsStayInTheJournal(t *testing.T) {
	f := idleFixture(t, 0)
	defer func() { _ = f.d.Close() }()
	f.written(2000)
	if stats := f.d.Stats(); stats.Bytes.Load() < 2<<20-100<<10 || stats.BulkSyncs.Load() > 0 {
		t.Errorf("%d segments were synced for %d bytes", stats.BulkSyncs.Load(), stats.Bytes.Load())
	}
}

// TestTogether_RetentionThatFindsNothingSpoilsNothing: it goes over all logs while they are synced
// together. Each that it had looked at was synced once more, by itself.
func TestTogether_RetentionThatFindsNothingSpoilsNothing(t *testing.T) {
	f := idleFixture(t, 0)
	defer func() { _ = f.d.Close() }()
	l := f.logs[0]
	f.append(0, 1, 800)
	f.barrier()
	f.d.Upkeep(true)
	f.append(0, 2, 800)
	f.barrier()
	f.must(f.d.syncTogether([]*logState{f.d.mu.logs[l]}))
	syncs := f.count(vfs.OpSync)
	must(l.Retain(2000, l.End()))
	if l.SweepIsDue(2000) {
		t.Error("there is something to sweep")
	}
	if must(l.CheckpointSynced()); syncs.Load() > 0 {
		t.Errorf("%d syncs", syncs.Load())
	}
}
