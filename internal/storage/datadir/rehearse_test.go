package datadir

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
)

// TestRehearse_SaysWhatTheNextStartDoes: after power cuts and with bytes that rot in the
// journal and the segments, a rehearsal says of each log what opening it then does, and
// changes nothing.
func TestRehearse_SaysWhatTheNextStartDoes(t *testing.T) {
	refused, opened, noStart := 0, 0, 0
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			r := rand.New(rand.NewPCG(seed, 1))
			for n := range 5 + r.IntN(20) {
				f.append(r.IntN(3), n, 100+r.IntN(3000))
				switch r.IntN(12) {
				case 0, 1, 2:
					f.barrier()
				case 3:
					f.must(f.d.Checkpoint(t.Context()))
				}
			}
			f.barrier()
			f.o.Env = f.ground.Crash(seed).Env
			_ = f.d.Close()
			disk := f.o.Env.FS.(*vfs.Mem)
			for range r.IntN(3) {
				name, _ := topicOf(r.IntN(3))
				file := "/data/" + name + "-0/00000000000000000000.log"
				if r.IntN(4) == 0 {
					file = "/data/" + journalName
				}
				switch info, err := disk.Stat(file); {
				case err != nil || info.Size == 0:
				case r.IntN(3) > 0 || file == "/data/"+journalName:
					f.must(disk.FlipBit(file, r.Int64N(min(info.Size, 40_000))))
				default:
					x, err := disk.OpenFile(file, vfs.Write)
					f.must(err)
					f.must(errors.Join(x.Truncate(info.Size/2), x.Sync(), x.Close()))
				}
			}
			before := disk.Ops()
			rehearsal, err := Rehearse(disk, "/data")
			said := make([]error, 3)
			for i := range said {
				if name, _ := topicOf(i); err == nil {
					_, said[i] = rehearsal.Log("/data/" + name + "-0")
				}
			}
			if n := disk.Ops(); n != before {
				t.Fatalf("seed %d: the rehearsal has written %d times", seed, n-before)
			}
			d, openErr := Open(f.o)
			if (err == nil) != (openErr == nil) {
				t.Fatalf("seed %d: rehearsed: %v; the start: %v", seed, err, openErr)
			}
			if openErr != nil {
				noStart++
				return
			}
			defer func() { _ = d.Close() }()
			for i := range said {
				name, id := topicOf(i)
				_, _, err := d.OpenLog(name, id, smallConfig())
				if (err == nil) != (said[i] == nil) && !errors.Is(said[i], log.ErrUnfinished) {
					t.Errorf("seed %d, log %d: rehearsed: %v; opened: %v", seed, i, said[i], err)
				}
				if err == nil {
					opened++
				} else {
					refused++
				}
			}
		})
	}
	if refused < 5 || opened < 50 || noStart < 2 {
		t.Errorf("%d logs refused, %d opened, %d starts refused: the test shows little", refused, opened, noStart)
	}
}

// After a kill, the end of a rolled segment may be only in the journal, while the next segment has reached its file.
func TestRehearsal_BatchesOfARolledSegmentComeFromTheJournal(t *testing.T) {
	f := stepped(t)
	defer func() { f.must(f.d.Close()) }()
	l := f.logs[0]
	f.append(0, 0, 800)
	f.must(l.Sync())
	f.append(0, 1, 800)
	f.must(l.Roll())
	f.append(0, 2, 100<<10)
	f.barrier()

	r, err := Rehearse(f.ground.Disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashKeep}), "/data")
	f.must(err)
	var got []byte
	_, id := topicOf(0)
	f.must(r.Batches(id, func(batch []byte, _ record.Header) error {
		got = append(got, batch...)
		return nil
	}))
	if !bytes.Equal(got, f.told[0].bytes) {
		t.Errorf("the batches have %d bytes, but %d were appended", len(got), len(f.told[0].bytes))
	}
}
