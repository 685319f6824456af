package datadir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// secret is the number of the batch that the tests remove.
const secret = 0xa7

// journalHas reports whether a file of the journal has the batch with that number, now or after a power cut.
func journalHas(ground *env.Test, number int) bool {
	for _, disk := range []vfs.FS{ground.Disk, ground.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashDrop})} {
		for _, name := range []string{journalName, asideName, asideName + journal.SavingSuffix} {
			all, _ := vfs.ReadFile(disk, path.Join("/data", name), 256<<20) // a missing file has nothing
			if bytes.Contains(all, bytes.Repeat([]byte{byte(number), 0}, 500)) {
				return true
			}
		}
	}
	return false
}

// withSecret runs a test under the fake clock. Log 0 has the secret at offset 0, and the other logs have one batch each.
func withSecret(t *testing.T, test func(t *testing.T, f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer func() { _ = f.d.Close() }()
		f.append(0, secret, 800)
		f.append(1, 1, 800)
		f.append(2, 2, 800)
		f.barrier()
		if !journalHas(f.ground, secret) {
			t.Fatal("the test needs the secret in the journal")
		}
		test(t, f)
	})
}

func (f *fixture) wantUnwiped(want map[kafka.TopicIDPartition]kafka.Offset, wantUnknown bool) {
	f.t.Helper()
	from, unknown := f.d.Unwiped()
	if !maps.Equal(from, want) || unknown != wantUnknown {
		f.t.Fatalf("Unwiped() = %v, %v, want %v, %v", from, unknown, want, wantUnknown)
	}
}

func (f *fixture) wantWiped() {
	f.t.Helper()
	f.wantUnwiped(nil, false)
	if journalHas(f.ground, secret) {
		f.t.Fatal("the journal has the removed record, want it wiped")
	}
}

func firstLogFrom(from kafka.Offset) map[kafka.TopicIDPartition]kafka.Offset {
	_, id := topicOf(0)
	return map[kafka.TopicIDPartition]kafka.Offset{id: from}
}

func TestWipe_FollowsEveryRemoval(t *testing.T) {
	for name, remove := range map[string]func(f *fixture, l *log.Log) error{
		"trim inside a segment": func(_ *fixture, l *log.Log) error { return l.SetStart(1) },
		"the leader's start":    func(_ *fixture, l *log.Log) error { return l.TruncatePrefix(1) },
		"truncation":            func(f *fixture, l *log.Log) error { return f.d.Cut(l, 0) },
		"beginning anew":        func(f *fixture, l *log.Log) error { return f.d.Restart(l, 9) },
		"removed replica":       func(f *fixture, l *log.Log) error { return f.d.RemoveLog(f.t.Context(), l) },
		"retention": func(f *fixture, l *log.Log) error {
			f.must(l.Roll())
			_, err := l.Retain(1<<60, l.End())
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSecret(t, func(_ *testing.T, f *fixture) {
				f.wantUnwiped(nil, false)
				f.must(remove(f, f.logs[0]))
				f.wantUnwiped(firstLogFrom(0), false)
				time.Sleep(WipeDelayMax)
				f.wantWiped()
				f.crash(1)
				f.verify(1)
				f.verify(2)
			})
		})
	}
}

func TestWipe_IsNotForgotten(t *testing.T) {
	t.Run("crash", func(t *testing.T) {
		withSecret(t, func(_ *testing.T, f *fixture) {
			f.must(f.logs[0].SetStart(1))
			f.crash(1)
			f.wantUnwiped(nil, true)
			time.Sleep(WipeDelayMax)
			f.wantWiped()
		})
	})
	t.Run("clean stop", func(t *testing.T) {
		withSecret(t, func(_ *testing.T, f *fixture) {
			f.must(f.logs[0].SetStart(1))
			f.must(f.d.Close())
			if journalHas(f.ground, secret) {
				f.t.Error("the journal of a closed directory has the removed record, want it wiped")
			}
		})
	})
	t.Run("full disk", func(t *testing.T) {
		withSecret(t, func(t *testing.T, f *fixture) {
			f.must(f.logs[0].SetStart(1))
			f.must(f.d.Checkpoint(t.Context()))
			works := f.ground.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: "/data/" + journalName, Err: vfs.ErrNoSpace})
			if err := f.d.WipeJournal(t.Context()); !errors.Is(err, vfs.ErrNoSpace) {
				t.Fatalf("WipeJournal() = %v, want a full disk", err)
			}
			f.wantUnwiped(firstLogFrom(0), false)
			works()
			time.Sleep(WipeDelayMax)
			f.wantWiped()
		})
	})
}

func TestWipe_TakesRecordsThatWereStillQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		defer func() { _ = f.d.Close() }()
		f.d.turn <- struct{}{} // no flush round runs
		f.append(0, secret, 800)
		f.must(f.logs[0].SetStart(1))
		time.Sleep(WipeDelayMax)
		from, _ := f.d.Unwiped()
		<-f.d.turn
		if len(from) != 1 {
			t.Errorf("unwiped while the record is queued = %v, want its log", from)
		}
		time.Sleep(WipeDelayMax)
		f.wantWiped()
	})
}

// wipeCounter counts the wipes in a directory's log.
type wipeCounter struct {
	slog.Handler
	mu                 sync.Mutex
	wipes, checkpoints int
}

func (*wipeCounter) Enabled(context.Context, slog.Level) bool { return true }

func (c *wipeCounter) Handle(_ context.Context, r slog.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.Message == "journal wiped" {
		c.wipes++
	}
	r.Attrs(func(a slog.Attr) bool {
		if a.Equal(slog.Bool("checkpoint", true)) {
			c.checkpoints++
		}
		return true
	})
	return nil
}

func (c *wipeCounter) counts() (wipes, checkpoints int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wipes, c.checkpoints
}

// countedFixture has a journal that does not grow.
func countedFixture(t *testing.T) (*fixture, *wipeCounter) {
	c := &wipeCounter{Handler: slog.DiscardHandler}
	f := &fixture{t: t, ground: env.NewTest(1), told: [crashLogs]*reported{{}, {}, {}},
		o: Options{Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(c), JournalBytes: 1}}
	f.open()
	return f, c
}

func TestWipe_SteadyTrimsAreWipedInTimeAndRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, counter := countedFixture(t)
		defer func() { _ = f.d.Close() }()
		const seconds = 200
		_, id := topicOf(0)
		for second := range kafka.Offset(seconds) {
			f.append(0, 1, 800)
			f.must(f.logs[0].SetStart(second + 1))
			from, _ := f.d.Unwiped()
			if waited := time.Duration(second-from[id]) * time.Second; waited > WipeDelayMax-wipeEvery {
				t.Fatalf("offset %d is unwiped after %s, want at most %s", from[id], waited, WipeDelayMax-wipeEvery)
			}
			time.Sleep(time.Second)
		}
		if wipes, _ := counter.counts(); wipes > int(seconds*time.Second/wipeEvery) {
			t.Errorf("%d wipes in %d s, want at most one in %s", wipes, seconds, wipeEvery)
		}
	})
}

func TestWipe_WritesNothingWhereTrafficHasOverwrittenTheRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, counter := countedFixture(t)
		defer func() { _ = f.d.Close() }()
		f.append(0, secret, 800)
		f.must(f.logs[0].SetStart(1))
		synctest.Wait()
		for f.d.Usage().Written < 2*f.d.Usage().Size {
			f.append(1, 1, 8000)
			f.barrier()
		}
		time.Sleep(WipeDelayMax)
		f.wantWiped()
		wipes, checkpoints := counter.counts()
		if zeroed := f.d.Usage().Erased; wipes != 1 || checkpoints != 0 || zeroed != 0 {
			t.Errorf("%d wipes, %d checkpoints for them and %d zeroed bytes, want 1, 0 and 0", wipes, checkpoints, zeroed)
		}
	})
}

func TestWipeJournal_CallersShareOneWipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, counter := countedFixture(t)
		defer func() { _ = f.d.Close() }()
		f.ground.Disk.SetLatency(clock.Real{}, func(vfs.Op, string, int) time.Duration { return time.Millisecond })
		for round := 1; round <= 2; round++ { // the second one ignores the rate limit
			f.append(0, secret, 800)
			f.must(f.logs[0].SetStart(f.logs[0].End()))
			var callers sync.WaitGroup
			for range 8 {
				callers.Go(func() {
					if err := f.d.WipeJournal(t.Context()); err != nil {
						t.Error(err)
					}
				})
			}
			callers.Wait()
			f.wantWiped()
			if wipes, _ := counter.counts(); wipes != round {
				t.Errorf("%d wipes, want %d", wipes, round)
			}
		}
	})
}

func TestWipeJournal_KeepsTheRecordsOfLogsThatAreNotOpen(t *testing.T) {
	withSecret(t, func(t *testing.T, f *fixture) {
		f.reopen(1)
		if err := f.d.WipeJournal(t.Context()); err == nil {
			t.Error("WipeJournal() = nil before any log is open, want an error")
		}
		time.Sleep(WipeDelayMax)
		f.wantUnwiped(nil, true)
		f.crash(2)
		for i := range f.logs {
			f.verify(i)
		}
	})
}

func TestWipe_APurgeEmptiesTheEntriesPutAside(t *testing.T) {
	for _, damaged := range []string{logfile.NameIdentity, "the directory"} {
		t.Run(damaged, func(t *testing.T) {
			withSecret(t, func(t *testing.T, f *fixture) {
				topic, id := topicOf(0)
				f.reopen(1)
				if dir := f.logs[0].Dir(); damaged == logfile.NameIdentity {
					f.must(f.ground.Disk.FlipBit(path.Join(dir, damaged), 20))
				} else {
					f.must(f.ground.Disk.RemoveAll(dir))
				}
				f.d.Settle()
				if err := f.d.WipeJournal(t.Context()); err == nil || !journalHas(f.ground, secret) {
					t.Fatalf("WipeJournal() = %v, want an error, and the record kept", err)
				}
				f.wantUnwiped(firstLogFrom(0), false)
				err := f.d.Remove(t.Context(), []Removal{{Topic: topic, ID: id, Deleted: true}})
				if stays := damaged == logfile.NameIdentity; stays != (err != nil) {
					t.Fatalf("Remove() = %v, want an error only for a directory that may be another topic's", err)
				}
				f.must(f.d.WipeJournal(t.Context()))
				f.wantWiped()
			})
		})
	}
}

func TestOpen_DeletesAnUnfinishedCopyOfEntries(t *testing.T) {
	withSecret(t, func(t *testing.T, f *fixture) {
		name := path.Join("/data", asideName+journal.SavingSuffix)
		f.must(vfs.WriteFile(f.ground.Disk, name, []byte("records")))
		f.crash(1)
		if _, err := f.ground.Disk.Stat(name); err == nil {
			t.Errorf("%s is there after a start, want it deleted", name)
		}
	})
}

func TestRemovals_AreBounded(t *testing.T) {
	var r removals
	for i := range kafka.PartitionIndex(unwipedMax + 1) {
		r.add(kafka.TopicIDPartition{Partition: i}, 5)
	}
	if len(r.from) != unwipedMax || !r.unknown {
		t.Errorf("%d logs, unknown %v, want %d and true", len(r.from), r.unknown, unwipedMax)
	}
}

// wipeWorkload removes the last log, and wipes twice beside appends to the others. It ends early when the disk is gone.
// `removed` says that the removal has ended, and `wiped` that a wipe after it has.
func wipeWorkload(ground *env.Test, m mutant) (logs [crashLogs]*reported, removed, wiped bool) {
	logs = [crashLogs]*reported{{}, {}, {}}
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler), mutant: m,
		JournalBytes: 1})
	if err != nil {
		return logs, false, false
	}
	defer func() { _ = d.Close() }()
	var open [crashLogs]*log.Log
	for i, number := range [crashLogs]int{0, 1, secret} {
		topic, id := topicOf(i)
		open[i], _, err = d.OpenLog(topic, id, smallConfig())
		if err != nil || appendTo(d, open[i], logs[i], number, 800) != nil {
			return logs, false, false
		}
	}
	if d.RemoveLog(d.ctx, open[crashLogs-1]) != nil {
		return logs, false, false
	}
	for range 2 {
		done := make(chan error)
		go func() { done <- d.WipeJournal(d.ctx) }()
		for step := 0; step < 6 && err == nil; step++ {
			err = errors.Join(appendTo(d, open[step%2], logs[step%2], step, 800), d.Barrier(d.ctx))
		}
		wiped = <-done == nil || wiped
		if err != nil || cutAndGoOn(d, open[0], logs[0]) != nil {
			break
		}
	}
	return logs, true, wiped
}

// checkWipeAfterCrash starts, wipes, crashes again, and compares what was promised.
func checkWipeAfterCrash(ground *env.Test, logs [crashLogs]*reported, removed bool) error {
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler), JournalBytes: 1})
	if err != nil {
		return err
	}
	d.Settle()
	err = d.WipeJournal(d.ctx)
	if err == nil && removed && journalHas(ground, secret) {
		err = errors.New("the wipe of the next start has left the removed record")
	}
	next := ground.Crash(1)
	_ = d.Close() // the disk is gone
	return errors.Join(err, verifyPromises(next, mutantNone, logs, true))
}

// crashWipes is crashEverywhere for wipeWorkload.
func crashWipes(m mutant, stride int) (runs int, err error) {
	for k := 0; ; k += stride {
		ground := env.NewTest(1)
		ground.Disk.CrashAfter(k)
		logs, removed, wiped := wipeWorkload(ground, m)
		crashed := ground.Disk.Crashed()
		next := ground.Crash(uint64(k))
		if wiped && journalHas(next, secret) {
			return runs, fmt.Errorf("crash at operation %d: the removed record is back after its wipe", k)
		}
		if err := checkWipeAfterCrash(next, logs, removed); err != nil {
			return runs, fmt.Errorf("crash at operation %d: %w", k, err)
		}
		runs++
		if !crashed {
			return runs, nil
		}
	}
}

func TestWipe_CrashAtEveryWrite(t *testing.T) {
	runs, err := crashWipes(mutantNone, strideOr(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d crashes, no promise broken", runs)
	runs, err = crashWipes(mutantReleaseUnsynced, 3)
	if err == nil {
		t.Errorf("a wipe without a checkpoint was not caught in %d crashes", runs)
	}
	t.Logf("a wipe without a checkpoint: %v", err)
}

// An erasure would otherwise never end in a topic whose old keys are still being updated.
func TestWipe_CompactionListsEachOffsetOnce(t *testing.T) {
	withSecret(t, func(_ *testing.T, f *fixture) {
		l := f.logs[0]
		appendSegment := func(number int) kafka.Offset {
			f.append(0, number, 800)
			f.barrier()
			f.must(l.Roll())
			return l.End()
		}
		compact := func(from, to kafka.Offset) {
			round, err := l.BeginCleaning()
			f.must(err)
			r, err := l.Rewrite(from, to)
			f.must(err)
			f.must(round.Replace(r, to, 0))
		}
		wipe := func() {
			f.must(f.d.WipeJournal(f.t.Context()))
			f.wantWiped()
		}
		first, second := appendSegment(secret), appendSegment(secret)
		compact(first, second)
		compact(0, first)
		f.wantUnwiped(firstLogFrom(0), false)
		wipe()

		third := appendSegment(secret)
		compact(0, third)
		f.wantUnwiped(firstLogFrom(second), false)
		wipe()
		compact(0, third)
		f.wantWiped()

		f.must(f.d.Cut(l, 0)) // The same offsets get other records.
		wipe()
		compact(0, appendSegment(secret))
		f.wantUnwiped(firstLogFrom(0), false)
		wipe()
		f.must(l.SetStart(1))
		f.wantWiped()
	})
}
