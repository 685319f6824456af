package datadir

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/journal"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// fixture is a directory on a file system in memory.
type fixture struct {
	t      *testing.T
	ground *env.Test
	o      Options
	d      *Dir
	logs   [crashLogs]*log.Log
	told   [crashLogs]*reported
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{t: t, ground: env.NewTest(1), o: Options{Dir: "/data", NodeID: kafka.NoBroker, Log: slog.New(slog.DiscardHandler)}}
	for i := range f.told {
		f.told[i] = &reported{}
	}
	f.open()
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) open() {
	f.t.Helper()
	var err error
	f.o.Env = f.ground.Env
	f.d, err = Open(f.o)
	f.must(err)
	for i := range f.logs {
		topic, id := topicOf(i)
		f.logs[i], _, err = f.d.OpenLog(topic, id, smallConfig())
		f.must(err)
	}
}

// crash crashes the disk and opens it again.
func (f *fixture) crash(seed uint64) {
	f.t.Helper()
	f.ground = f.ground.Crash(seed)
	_ = f.d.Close() // ends its goroutines; the disk is gone
	f.open()
}

func (f *fixture) append(i, number, size int) {
	f.t.Helper()
	f.must(appendTo(f.d, f.logs[i], f.told[i], number, size))
}

func (f *fixture) barrier() {
	f.t.Helper()
	f.must(f.d.Barrier(context.Background()))
}

// verify compares what was promised of a log with what it holds.
func (f *fixture) verify(i int) {
	f.t.Helper()
	end, want := f.told[i].promise()
	got, err := readAll(f.logs[i], end)
	if err != nil || !bytes.Equal(got, want) {
		f.t.Fatalf("log %d: %d bytes below %d, want %d equal ones, %v", i, len(got), end, len(want), err)
	}
}

func TestFence_DeadBytesStayDead(t *testing.T) {
	survives := func(m mutant) bool {
		f := newFixture(t)
		defer func() { f.d.Close() }()
		// Small, large, small in one group: the fence must come behind all of them.
		f.append(0, 1, 800)
		f.append(0, 2, 100<<10)
		f.append(0, 3, 800)
		f.must(f.d.Fence(context.Background(), f.logs[0].Key(), 1))
		f.must(f.logs[0].TruncateSuffix(1))
		f.o.mutant = m
		f.crash(1)
		return f.logs[0].End() > 1
	}
	if survives(mutantNone) {
		t.Error("what was cut came back")
	}
	if len(cut([]journal.Entry{{Kind: journal.Extent, Base: 3, End: 9}}, 0)) != 0 {
		t.Error("a fence at 0 leaves something")
	}
}

func TestFence_FollowsTheExtentsOfItsGroup(t *testing.T) {
	f := newFixture(t)
	f.append(0, 1, 800)
	f.append(0, 2, 100<<10) // an extent, which is written behind all Data entries
	f.append(1, 1, 800)
	f.must(f.d.Fence(context.Background(), f.logs[0].Key(), 0))
	f.ground = f.ground.Kill(1)
	_ = f.d.Close()
	f.o.Env = f.ground.Env
	d, err := Open(f.o)
	f.must(err)
	defer d.Close()
	if n, other := len(d.mu.unread[f.logs[0].Key()]), len(d.mu.unread[f.logs[1].Key()]); n != 0 || other != 1 {
		t.Errorf("%d entries of the fenced log and %d of the other, want 0 and 1", n, other)
	}
}

func TestFence_CutsEntriesAtBatches(t *testing.T) {
	for _, c := range []struct {
		kind journal.Kind
		from kafka.Offset
		want []kafka.Offset // ends
	}{
		{journal.Extent, 20, []kafka.Offset{10, 20}},
		{journal.Extent, 15, []kafka.Offset{10, 15}},
		{journal.Extent, 10, []kafka.Offset{10}},
		{journal.Extent, 0, nil},
		{journal.Data, 15, []kafka.Offset{10}}, // one batch that does not end at or below 15
	} {
		entries := []journal.Entry{{Kind: journal.Extent, Base: 0, End: 10}, {Kind: c.kind, Base: 10, End: 20, Payload: make([]byte, 80), Length: 80}}
		var got []kafka.Offset
		for _, e := range cut(entries, c.from) {
			got = append(got, e.End)
		}
		if len(got) != len(c.want) || len(got) > 0 && got[len(got)-1] != c.want[len(c.want)-1] {
			t.Errorf("%+v: ends %v", c, got)
		}
	}
}

// Fences and their mutants in one group, without a crash in between: sort is
// given what the ring gives.
func TestSort_MutantWithoutFencesIsCaught(t *testing.T) {
	key := journal.Key{Partition: 4}
	entries := []journal.Entry{{Kind: journal.Extent, Key: key, Base: 0, End: 5}, {Kind: journal.Fence, Key: key}, {Kind: journal.Extent, Key: key, Base: 0, End: 2}}
	ends := func(m mutant) int { return len((&Dir{o: Options{mutant: m}}).sort(entries)[key]) }
	if ends(mutantNone) != 1 || ends(mutantIgnoreFence) == 1 {
		t.Errorf("%d, mutant %d", ends(mutantNone), ends(mutantIgnoreFence))
	}
}

// spanFor appends a batch without submitting it.
func (f *fixture) spanFor(i, number, size int) (log.Span, []byte) {
	f.t.Helper()
	data, h := f.batch(i, number, size)
	span, err := f.logs[i].Append(data, []record.Header{h}, kafka.Timestamp(1000+number))
	f.must(err)
	return span, data
}

func (f *fixture) batch(i, number, size int) ([]byte, record.Header) {
	f.t.Helper()
	b := record.NewBuilder(record.Options{})
	b.Append(kafka.Timestamp(1000+number), nil, bytes.Repeat([]byte{byte(number)}, size))
	data, err := b.Build(nil)
	f.must(err)
	record.SetBase(data, f.logs[i].End(), 0)
	h, err := record.ParseHeader(data)
	f.must(err)
	return data, h
}

// Partitions submit with their lock held and take it in Failed.
func TestSubmit_NeverCallsItsTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.append(0, 1, 800)
		f.barrier()
		f.ground.Disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: journalName})
		f.append(0, 2, 800)
		if err := f.d.Barrier(context.Background()); err == nil {
			t.Fatal("the fault did not show")
		}
		span, data := f.spanFor(1, 1, 800)
		f.told[1].mu.Lock()
		f.d.Submit(f.told[1], f.logs[1], span, data, 0)
		f.told[1].mu.Unlock()
		synctest.Wait()
		if f.told[0].failed == nil || f.told[1].failed == nil || f.told[0].durable != 1 || f.told[1].durable != 0 {
			t.Errorf("told %+v and %+v", f.told[0], f.told[1])
		}
		if err := f.d.Close(); err == nil {
			t.Error("a directory that has failed closed in order")
		}
	})
}

// After the first failed sync nothing is acknowledged, and the next start does
// not believe the page cache.
func TestFailedSync_StopsForEver(t *testing.T) {
	for _, fault := range []vfs.Fault{
		{Op: vfs.OpSync, Path: "*.log", Times: 1},
		{Op: vfs.OpWrite, Path: journalName, Times: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.append(0, 1, 800)
			f.append(1, 1, 800)
			f.barrier()
			f.ground.Disk.Inject(fault)
			f.append(0, 2, 100<<10) // straight to its segment
			if err := f.d.Barrier(context.Background()); err == nil {
				t.Fatal("the fault did not show")
			}
			f.append(1, 2, 800)
			synctest.Wait()
			if f.d.Err() == nil || f.told[1].failed == nil || f.told[1].durable != 1 || f.told[0].durable != 1 {
				t.Fatalf("%v; told %+v", f.d.Err(), f.told[1])
			}
			_ = f.d.Close()
			f.ground = f.ground.Kill(7) // the page cache stays, with pages that look clean
			f.open()
			f.append(2, 1, 800)
			f.barrier()
			f.crash(3) // and now it goes
			for i := range f.logs {
				f.verify(i)
			}
			f.must(f.d.Close())
		})
	}
}

func TestFullDisk_WaitsAndGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		if f.d.Full() {
			t.Fatal("full at first")
		}
		for n := range 20 {
			f.append(n%crashLogs, n, 800)
		}
		f.barrier()
		f.ground.Disk.SetCapacity(1)
		if err := f.d.Checkpoint(context.Background()); err == nil {
			t.Error("a checkpoint on a full disk succeeded")
		}
		f.o.Env.Clock.Sleep(2 * time.Second)
		if !f.d.Full() || f.d.Err() != nil {
			t.Errorf("full %v, %v", f.d.Full(), f.d.Err())
		}
		if _, err := f.logs[0].Read(0, 1, 1<<20, true); err != nil {
			t.Errorf("read: %v", err)
		}
		// Deleting works, and gives space back.
		f.must(f.d.RemoveLog(context.Background(), f.logs[2]))
		f.ground.Disk.SetCapacity(0)
		f.o.Env.Clock.Sleep(2 * time.Second)
		if f.d.Full() {
			t.Error("space is back, and writes are refused")
		}
		f.append(0, 30, 800)
		f.barrier()
		f.must(f.d.Checkpoint(context.Background()))
		if u := f.d.Usage(); u.Used != 0 {
			t.Errorf("%d bytes of the journal in use after a checkpoint", u.Used)
		}
		f.must(f.d.Close())
	})
}

// The ring fills while a full disk keeps checkpoints from ending: whoever waits
// goes on when there is space, and nothing stops.
func TestFullRing_WaitsForACheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.must(f.d.Close())
		f.must(f.ground.Disk.Remove("/data/" + journalName)) // a smaller one
		f.o.JournalBytes = 1
		f.open()
		heal := f.ground.Disk.Inject(vfs.Fault{Op: vfs.OpCreate, Path: pointsName + ".tmp", Err: vfs.ErrNoSpace})
		size := f.d.Usage().Size
		for n := 0; f.d.stats.JournalFull.Load() == 0; n++ {
			f.append(n%crashLogs, n, 60_000)
			synctest.Wait()
			if int64(n)*60_000 > 6*size {
				t.Fatal("the ring never filled")
			}
		}
		last := f.told[0].durable + f.told[1].durable + f.told[2].durable
		f.o.Env.Clock.Sleep(3 * time.Second)
		if f.d.Err() != nil || f.told[0].durable+f.told[1].durable+f.told[2].durable != last {
			t.Fatalf("%v, or acknowledged without room", f.d.Err())
		}
		heal()
		f.o.Env.Clock.Sleep(time.Second)
		f.barrier()
		for i := range f.logs {
			if f.told[i].durable != f.logs[i].End() {
				t.Errorf("log %d: durable up to %d of %d", i, f.told[i].durable, f.logs[i].End())
			}
		}
		f.crash(5)
		for i := range f.logs {
			f.verify(i)
		}
		f.must(f.d.Close())
	})
}

// A ring that grows while its live rounds lap its end gains room only behind them: a
// full ring is then half used and no more, and needs a checkpoint all the same.
func TestFullRing_ThatHasGrown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.must(f.d.Close())
		f.o.Stepped = true
		f.open()
		first := f.d.Usage().Size
		fill := func(enough func() bool) {
			for n := 0; !enough(); n++ {
				if int64(n)*4000 > 2*first {
					t.Fatal("the ring never filled")
				}
				f.append(n%crashLogs, n, 60_000)
				f.barrier() // one that waits for ever is a deadlock of the bubble
			}
		}
		fill(func() bool { return f.d.Usage().Used > first/3 })
		f.d.Upkeep(true)
		fill(func() bool { return f.d.stats.JournalFull.Load() > 0 })
		if u := f.d.Usage(); u.Size == first || u.Used > u.Size/2 {
			t.Errorf("%d of %d bytes in use; want a grown ring that was given back", u.Used, u.Size)
		}
		for i := range f.logs {
			f.verify(i)
		}
		f.must(f.d.Close())
	})
}

// Ten laps of a small ring while every log is written, with a crash at the end.
func TestTenLaps(t *testing.T) {
	f := newFixture(t)
	f.must(f.d.Close())
	f.must(f.ground.Disk.Remove("/data/" + journalName))
	f.o.JournalBytes = 1
	f.open()
	size := f.d.Usage().Size
	for n := 0; f.d.Usage().Written < 10*size; n++ {
		for i := range f.logs {
			f.append(i, n, 30_000)
		}
		f.barrier()
	}
	f.crash(11)
	for i := range f.logs {
		f.verify(i)
	}
	f.must(f.d.Close())
}

func TestCheckpoint_SpaceOfRoundsThatAreNotNotedStays(t *testing.T) {
	released := func(m mutant) uint64 {
		f := newFixture(t)
		defer f.d.Close()
		f.d.o.mutant = m
		f.append(0, 1, 800)
		f.barrier()
		// A round that is committed, and whose group is not noted yet.
		var r journal.Round
		r.Add(&journal.Entry{Kind: journal.Extent, End: 1}, nil)
		_, err := f.d.journal.Commit(&r)
		f.must(err)
		f.must(f.d.Checkpoint(context.Background()))
		return f.d.Usage().Next - f.d.Usage().Oldest
	}
	if n := released(mutantNone); n != 1 {
		t.Errorf("%d live rounds, want the one that nobody noted", n)
	}
	if n := released(mutantReleaseAll); n == 1 {
		t.Error("the mutant was not caught")
	}
}

func TestPoints_BoundRecovery(t *testing.T) {
	scanned := func(m mutant) int64 {
		f := newFixture(t)
		for n := range 50 {
			f.append(0, n, 3000)
		}
		f.barrier()
		f.must(f.d.Checkpoint(context.Background()))
		f.append(0, 99, 800)
		f.barrier()
		f.ground = f.ground.Crash(2)
		_ = f.d.Close()
		// Only the points of the directory are left to go by.
		f.o.Env, f.o.mutant = f.ground.Env, m
		for _, e := range must(f.ground.Disk.ReadDir("/data/topic0-0")) {
			if strings.Contains(e.Name, "state") {
				f.must(f.ground.Disk.Remove("/data/topic0-0/" + e.Name))
			}
		}
		var err error
		f.d, err = Open(f.o)
		f.must(err)
		defer f.d.Close()
		topic, id := topicOf(0)
		_, report, err := f.d.OpenLog(topic, id, smallConfig())
		f.must(err)
		return report.Rewritten
	}
	healthy, forgot := scanned(mutantNone), scanned(mutantForgetPoints)
	if healthy > 2000 || forgot < 100_000 {
		t.Errorf("rewritten %d bytes, without points %d", healthy, forgot)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestPoints_Format(t *testing.T) {
	all := map[journal.Key]points{
		{TopicID: kafka.TopicID{1}, Partition: 3, Generation: 1}: {recovery: 7, high: 5},
		{TopicID: kafka.TopicID{2}, Partition: 0, Generation: 2}: {recovery: 0, high: kafka.NoOffset},
	}
	b := encodePoints(all)
	got, err := decodePoints(b)
	if err != nil || len(got) != 2 || got[journal.Key{TopicID: kafka.TopicID{1}, Partition: 3, Generation: 1}] != (points{7, 5}) {
		t.Fatalf("%v, %v", got, err)
	}
	for i := range b {
		rotten := bytes.Clone(b)
		rotten[i] ^= 4
		if got, err := decodePoints(rotten); err == nil {
			t.Errorf("byte %d changed: %v", i, got)
		}
	}
	if _, err := decodePoints([]byte("version=2\nwhatever\n")); !errors.Is(err, ErrNewer) {
		t.Errorf("newer: %v", err)
	}
}

func FuzzDecodePoints(f *testing.F) {
	good := encodePoints(map[journal.Key]points{{Partition: 1}: {recovery: 4}})
	f.Add(good)
	f.Add([]byte("version=1\nlogs=0\n"))
	if got, err := decodePoints(good); err != nil || got[journal.Key{Partition: 1}].recovery != 4 {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if all, err := decodePoints(b); err == nil {
			if again, err := decodePoints(encodePoints(all)); err != nil || len(again) != len(all) {
				t.Errorf("%d became %d, %v", len(all), len(again), err)
			}
		}
	})
}

func TestOpen_MissingJournalIsRefusedAfterACrash(t *testing.T) {
	f := newFixture(t)
	f.append(0, 1, 800)
	f.barrier()
	f.ground = f.ground.Kill(1)
	_ = f.d.Close()
	f.must(f.ground.Disk.Remove("/data/" + journalName))
	f.o.Env = f.ground.Env
	if _, err := Open(f.o); !errors.As(err, new(*journal.CorruptionError)) {
		t.Errorf("%v, want a *journal.CorruptionError", err)
	}
}

func TestOpenLog_MissingDirectoryIsRefused(t *testing.T) {
	for _, checkpointed := range []bool{false, true} {
		f := newFixture(t)
		f.append(0, 1, 800)
		f.barrier()
		if checkpointed {
			f.must(f.d.Checkpoint(context.Background()))
		}
		f.ground = f.ground.Kill(1)
		_ = f.d.Close()
		f.must(f.ground.Disk.RemoveAll("/data/topic0-0"))
		f.o.Env = f.ground.Env
		var err error
		f.d, err = Open(f.o)
		f.must(err)
		topic, id := topicOf(0)
		if _, _, err := f.d.OpenLog(topic, id, smallConfig()); !errors.As(err, new(*log.CorruptionError)) {
			t.Errorf("checkpointed %v: %v, want a *log.CorruptionError", checkpointed, err)
		}
		_ = f.d.Close()
	}
}

// A log that does not open keeps neither the ring nor its entries from anybody.
func TestSettle_PutsAsideWhatNobodyCanTake(t *testing.T) {
	f := newFixture(t)
	f.append(0, 1, 800)
	f.append(1, 1, 800)
	f.barrier()
	f.ground = f.ground.Kill(1)
	_ = f.d.Close()
	identity := "/data/topic0-0/" + identityFile(t, f.ground.Disk)
	f.must(f.ground.Disk.FlipBit(identity, 9))
	reopen := func() {
		var err error
		f.o.Env = f.ground.Env
		f.d, err = Open(f.o)
		f.must(err)
		for i := 1; i < crashLogs; i++ {
			topic, id := topicOf(i)
			f.logs[i], _, err = f.d.OpenLog(topic, id, smallConfig())
			f.must(err)
		}
		f.d.Settle()
	}
	reopen()
	f.append(1, 2, 800)
	f.barrier()
	f.must(f.d.Checkpoint(context.Background()))
	if u := f.d.Usage(); u.Used != 0 {
		t.Errorf("%d bytes of the ring are kept", u.Used)
	}
	f.ground = f.ground.Crash(4)
	_ = f.d.Close()
	f.must(f.ground.Disk.FlipBit(identity, 9)) // repaired
	reopen()
	topic, id := topicOf(0)
	var err error
	f.logs[0], _, err = f.d.OpenLog(topic, id, smallConfig())
	f.must(err)
	f.verify(0)
	f.verify(1)
	if _, err := f.ground.Disk.Stat(path.Join("/data", asideName)); err == nil {
		t.Error("the file of entries put aside stays")
	}
	f.must(f.d.Close())
}

// identityFile finds the file that says whose log a directory is.
func identityFile(t *testing.T, disk *vfs.Mem) string {
	t.Helper()
	for _, e := range must(disk.ReadDir("/data/topic0-0")) {
		clone := disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep})
		if clone.FlipBit("/data/topic0-0/"+e.Name, 9) != nil {
			continue
		}
		if _, err := logfile.ReadIdentity(clone, "/data/topic0-0"); err != nil {
			return e.Name
		}
	}
	t.Fatal("no identity")
	return ""
}

// A topic leaves page-cache mode: what it appended before was never submitted.
func TestSubmit_SyncsTheGapOfPageCacheMode(t *testing.T) {
	for seed := range uint64(8) {
		f := newFixture(t)
		for n := range 20 {
			span, data := f.spanFor(0, n, 30_000)
			f.told[0].bytes = append(f.told[0].bytes, data...)
			f.told[0].ends, f.told[0].sizes = append(f.told[0].ends, span.End), append(f.told[0].sizes, len(f.told[0].bytes))
		}
		f.append(0, 21, 800)
		f.barrier()
		f.crash(seed)
		f.verify(0)
		f.must(f.d.Close())
	}
}

func TestClose_CleanStartReplaysNothing(t *testing.T) {
	f := newFixture(t)
	f.append(0, 1, 800)
	f.barrier()
	f.must(f.d.Close())
	b := must(vfs.ReadFile(f.ground.Disk, "/data/"+recoveryName, 1<<10))
	if want := "0\n3\ntopic0 0 1\ntopic1 0 0\ntopic2 0 0\n"; string(b) != want {
		t.Errorf("%s is %q, want %q", recoveryName, b, want)
	}
	f.open()
	if !f.d.WasClean() || f.d.Usage().Used != 0 {
		t.Errorf("clean %v, %+v", f.d.WasClean(), f.d.Usage())
	}
	f.verify(0)
	f.crash(1) // the mark is gone from now on
	if f.d.WasClean() {
		t.Error("clean after a crash")
	}
	f.verify(0)
	f.must(f.d.Close())
}

// Nothing is lost and nothing wedges when the disk is full at the wrong moment.
func TestSettle_PutsAsideLaterOnAFullDisk(t *testing.T) {
	f := newFixture(t)
	f.append(0, 1, 800)
	f.append(1, 1, 800)
	f.barrier()
	f.ground = f.ground.Kill(1)
	_ = f.d.Close()
	f.must(f.ground.Disk.RemoveAll("/data/topic0-0"))
	f.o.Env = f.ground.Env
	var err error
	f.d, err = Open(f.o)
	f.must(err)
	defer func() { f.d.Close() }()
	topic, id := topicOf(1)
	f.logs[1], _, err = f.d.OpenLog(topic, id, smallConfig())
	f.must(err)
	f.ground.Disk.SetCapacity(1)
	f.d.Settle()
	if f.d.Checkpoint(context.Background()) == nil || f.d.Usage().Used == 0 {
		t.Error("space was given back, and the entries were not saved")
	}
	f.ground.Disk.SetCapacity(0)
	f.must(f.d.Checkpoint(context.Background()))
	if u := f.d.Usage(); u.Used != 0 {
		t.Errorf("%d bytes of the ring are kept", u.Used)
	}
}

// While the disk stands still a group grows with what was appended, not with how
// often.
func TestSubmit_JoinsSmallExtents(t *testing.T) {
	f := newFixture(t)
	f.must(f.d.Close())
	f.o.noPayload = true
	f.open()
	mine := f.d.mu.bulk // nobody wakes its goroutine, so that it is not taken
	for n := range 60 {
		span, data := f.spanFor(0, n, 200)
		e := journal.Entry{Kind: journal.Data, Key: f.logs[0].Key(), Base: span.Base, End: span.End, Position: span.Position, Length: span.Length, Checksum: bin.CRC32C(data)}
		f.d.mu.Lock()
		f.d.addLocked(f.d.mu.logs[f.logs[0]], f.told[0], &span, &e, data)
		f.d.mu.Unlock()
		f.told[0].bytes = append(f.told[0].bytes, data...)
		f.told[0].ends, f.told[0].sizes = append(f.told[0].ends, span.End), append(f.told[0].sizes, len(f.told[0].bytes))
	}
	if n := len(mine.slots[0].later); n != 1 {
		t.Errorf("%d extents, want one", n)
	}
	f.barrier()
	f.crash(3) // recovery compares the checksum
	f.verify(0)
	if f.told[0].durable != 60 {
		t.Errorf("durable up to %d", f.told[0].durable)
	}
	f.must(f.d.Close())
}

// A sync that fails under a cut takes the log offline: the cut stops the directory as
// any failed sync does, and a stop in order afterwards must not say that everything
// is on the disk. Found by the seeded world, seed 406.
func TestFailedSync_UnderACutIsNoCleanStop(t *testing.T) {
	for name, fail := range map[string]func(*fixture) error{
		"cut":        func(f *fixture) error { return f.d.Cut(f.logs[0], 2) },
		"checkpoint": func(f *fixture) error { _, err := f.logs[0].Checkpoint(); return err },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			for n := range 3 {
				f.append(0, n, 800)
			}
			f.barrier()
			f.ground.Disk.Inject(vfs.Fault{Op: vfs.OpSync, Path: "*.log", Times: 1})
			if fail(f) == nil {
				t.Fatal("the fault did not show")
			}
			if name == "cut" && f.d.Err() == nil {
				t.Error("a cut that fails to sync leaves the directory running")
			}
			if f.d.Close() == nil {
				t.Error("the directory says that it was closed in order")
			}
			f.ground = f.ground.Kill(7)
			f.open()
			if f.d.WasClean() {
				t.Fatal("the next start believes it")
			}
			f.crash(3)
			f.verify(0)
			f.must(f.d.Close())
		})
	}
}
