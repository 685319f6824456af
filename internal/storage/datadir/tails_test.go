package datadir

import (
	"bytes"
	"errors"
	"log/slog"
	"path"
	"strings"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

func openWithLog(t *testing.T, ground *env.Test) (*Dir, *log.Log) {
	t.Helper()
	d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: kafka.NoBroker, JournalBytes: 256 << 10, ReserveBytes: 1 << 20,
		Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	topic, id := topicOf(0)
	l, _, err := d.OpenLog(topic, id, smallConfig())
	if err != nil {
		t.Fatal(err)
	}
	return d, l
}

// A log's tail is set aside while free space is below the reserve. After a power loss at any write, the records
// must be either in the log or complete in a saved tail that awaits reporting to the loss ledger.
func TestTails_CrashAtEveryWrite(t *testing.T) {
	for writes, done := 0, false; !done; writes++ {
		ground := env.NewTest(1)
		d, l := openWithLog(t, ground)
		if err := errors.Join(appendLife(d, l, &reported{}, 0, 0), d.Barrier(d.ctx)); err != nil {
			t.Fatal(err)
		}
		end, size := l.End(), l.Size()
		free, total, _ := ground.Disk.Space("/data")
		ground.Disk.SetCapacity(total - free + 512<<10)
		ground.Disk.CrashAfter(writes)
		err := d.SetAside(l, 0, true)
		if err == nil {
			err = d.Cut(l, 0)
		}
		if done = err == nil; !done && !ground.Disk.Crashed() {
			t.Fatal(err)
		}
		ground = ground.Crash(uint64(writes))
		_ = d.Close() // the disk has crashed
		d, l = openWithLog(t, ground)
		tails := d.UnreportedTails()
		if l.End() != end && len(tails) != 1 {
			t.Errorf("after %d writes the log ends at %d, and the tails are %+v", writes, l.End(), tails)
		}
		for _, tail := range tails {
			reportErr := d.Reported(tails)
			info, err := ground.FS.Stat(logfile.Path(d.Tails.dirOf(tail), 0, logfile.SuffixLog))
			if err := errors.Join(reportErr, err); err != nil || info.Size != size || tail.To != end || !tail.Restored {
				t.Errorf("after %d writes: %+v has %d bytes of %d, %v", writes, tail, info.Size, size, err)
			}
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRuns_OnlyTheNextStartOnTheSameFilesIsComplete(t *testing.T) {
	ground := env.NewTest(1)
	run := func(want Run, leave func(*Dir) error) {
		t.Helper()
		d, _ := openWithLog(t, ground)
		got, err := d.Runs().Last()
		if err := errors.Join(err, leave(d), d.Close()); err != nil || got != want {
			t.Errorf("%+v, want %+v: %v", got, want, err)
		}
	}
	complete := Run{Time: 7, Complete: true}
	nothing := func(*Dir) error { return nil }
	run(Run{}, func(d *Dir) error { return d.Runs().Note(complete) })
	run(complete, nothing)
	run(Run{Time: 7}, func(d *Dir) error {
		elsewhere := runFile{Run: complete, starts: d.Identity().Starts, inode: 99}
		return vfs.WriteFile(ground.FS, path.Join("/data", LastRunName), elsewhere.encode())
	})
	run(Run{Time: 7, Copied: true}, nothing)
}

func FuzzTailsAndRuns(f *testing.F) {
	f.Add(Tail{From: 1, To: 2, label: "a.tail.b-0"}.name())
	f.Add(string(runFile{starts: 3}.encode()))
	f.Add(string(Peers{2: {7}}.encode()))
	f.Fuzz(func(t *testing.T, text string) {
		if tail, ok := parseTail(text); ok {
			if again, ok := parseTail(tail.name()); !ok || again != tail {
				t.Errorf("%+v is read back as %+v", tail, again)
			}
		}
		if p := decodePeers([]byte(text)); p != nil && decodePeers([]byte(strings.Replace(text, "\n", "\n1", 1))) != nil {
			t.Errorf("damaged peers count: %v", p)
		}
		if _, ok := decodeRun([]byte(text)); ok {
			if n, ok := decodeRun(bytes.Replace([]byte(text), []byte("time="), []byte("time=1"), 1)); ok {
				t.Errorf("a damaged note counts: %+v", n)
			}
		}
	})
}
