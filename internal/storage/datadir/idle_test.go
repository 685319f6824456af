package datadir

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
)

// idleFixture returns a data directory with `logs` idle logs and no background goroutines.
func idleFixture(t *testing.T, logs int) *fixture {
	f := newFixture(t)
	f.must(f.d.Close())
	f.o.Stepped = true
	f.open()
	f.d.CreateLogs(newLogs(logs))
	for range 3 {
		f.d.Upkeep(true)
	}
	return f
}

// With one log written, a checkpoint must cost as many file operations and allocations beside 10,000 idle logs as
// beside 10. With no log written, it must perform no file operations.
func TestCheckpoint_CostsWhatChanged(t *testing.T) {
	cost := func(idle int) (operations int64, objects uint64) {
		f := idleFixture(t, idle)
		defer func() { _ = f.d.Close() }()
		if f.d.Logs() != idle+crashLogs {
			t.Fatalf("%d logs are open", f.d.Logs())
		}
		all := f.count(^vfs.Op(0))
		if f.d.upkeep(true); all.Load() > 0 {
			t.Errorf("%d operations for %d idle logs", all.Load(), idle)
		}
		f.append(0, 1, 800)
		f.barrier()
		all.Store(0)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f.d.upkeep(true)
		f.d.exportPoints()
		runtime.ReadMemStats(&after)
		return all.Load(), after.Mallocs - before.Mallocs
	}
	fewOperations, fewObjects := cost(10)
	operations, objects := cost(10_000)
	// Allow some slack: the in-memory disk allocates for each page of the files that list every log.
	if operations != fewOperations || objects > fewObjects+1000 {
		t.Errorf("%d operations and %d objects beside 10,000 idle logs, %d and %d beside 10",
			operations, objects, fewOperations, fewObjects)
	}
}

// The checkpoint files are updated incrementally. After each kind of change they must match the state of every log.
func TestPoints_FilesFollowTheLogs(t *testing.T) {
	f := idleFixture(t, 0)
	defer func() { _ = f.d.Close() }()
	read := func(name string) []byte { return must(vfs.ReadFile(f.ground.FS, "/data/"+name, 1<<20)) }
	for i, step := range []func(){
		func() { f.append(1, 1, 800); f.append(1, 2, 800); f.append(2, 1, 800) },
		func() { f.d.Note(f.logs[1], 2) },
		func() { f.must(f.logs[1].TruncatePrefix(1)) },
		func() { f.must(f.d.RemoveLog(t.Context(), f.logs[2])) },
		func() { f.must(appendTo(f.d, f.openNew(newLogs(1)[0]), &reported{}, 1, 800)) },
		func() { f.append(0, 1, 800); f.barrier(); f.d.Upkeep(true); f.must(f.d.Cut(f.logs[0], 0)) },
	} {
		step()
		f.barrier()
		f.d.Upkeep(true)
		if got, want := read(pointsName), encodePoints(f.d.mu.points); !bytes.Equal(got, want) {
			t.Errorf("step %d: stored\n%swant\n%s", i, got, want)
		}
		for l, s := range f.d.mu.logs {
			for name, want := range map[string]any{recoveryName: l.End(), startName: l.Start(), highName: s.high} {
				text := string(read(name))
				if !strings.Contains(text, fmt.Sprintf("\n%s 0 %d\n", l.Topic(), want)) || strings.Count(text, "\n") != 2+f.d.Logs() {
					t.Errorf("step %d: %s of %s is %d; the file has\n%s", i, name, l.Topic(), want, text)
				}
			}
		}
	}
}

// A checkpoint must do no I/O for logs that were only created, even if they have a leader epoch. The first record
// makes a log's state durable.
func TestCheckpoint_NothingForLogsThatAreOnlyMade(t *testing.T) {
	f := idleFixture(t, 0)
	defer func() { _ = f.d.Close() }()
	list := newLogs(20)
	logs := f.d.CreateLogs(list[1:])
	logs[list[0].ID] = f.openNew(list[0])
	for _, l := range logs {
		l.AssignEpoch(0)
	}
	all := f.count(^vfs.Op(0))
	if f.d.upkeep(true); all.Load() > 0 || len(logs) != len(list) {
		t.Errorf("%d operations for %d new logs", all.Load(), len(logs))
	}
	for _, n := range list[:2] {
		f.must(appendTo(f.d, logs[n.ID], &reported{}, 1, 800))
	}
	f.barrier()
	f.d.Upkeep(true)
	f.ground = f.ground.Kill(1)
	_ = f.d.Close()
	f.open()
	for _, n := range list[:2] {
		l, report, err := f.d.OpenLog(n.Topic, n.ID, n.Config)
		f.must(err)
		if l.End() != 1 || l.LastEpoch() != 0 || report.Scanned > 0 || len(report.Rebuilt) > 0 {
			t.Errorf("the log ends at %d in epoch %d: %+v", l.End(), l.LastEpoch(), report)
		}
	}
}
