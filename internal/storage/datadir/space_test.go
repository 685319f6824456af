package datadir

import (
	"log/slog"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/log"
	"holdfast/tests/harness/sizetest"
)

// Neither appends nor preallocated blocks may use up the disk reserve, even if many logs preallocate at once.
func TestFullDiskLeavesRoomForCompaction(t *testing.T) {
	sizetest.Slow(t)
	for _, c := range []struct{ logs, mib int }{{1, 48}, {1, 80}, {100, 64}, {100, 96}} {
		ground := env.NewTest(1)
		ground.Disk.SetCapacity(int64(c.mib) << 20)
		d, err := Open(Options{Env: ground.Env, Dir: "/data", NodeID: -1, Log: slog.New(slog.DiscardHandler), Stepped: true,
			JournalBytes: 8 << 20})
		f := &fixture{t: t, d: d}
		f.must(err)
		var logs []*log.Log
		for _, x := range newLogs(c.logs) {
			x.Config.SegmentBytes = 1 << 30
			logs = append(logs, f.openNew(x))
		}
		for i := 0; !d.Full(); i++ {
			f.must(appendTo(d, logs[i%c.logs], &reported{}, i, 16<<10))
			select {
			case <-d.doubt:
				f.must(d.look())
			default:
			}
			if i%100 == 99 {
				f.barrier()
				d.Upkeep(false)
			}
		}
		if spare, err := d.Spare(); err != nil || spare <= 0 {
			t.Errorf("%+v: %d bytes are spare, error %v", c, spare, err)
		}
		_ = d.Close()
	}
}

// rootReserveFS is a file system of 100 GiB, of which 30 are used, 20 are free, and 50 are reserved for root.
type rootReserveFS struct{ vfs.FS }

func (rootReserveFS) Space(string) (free, total int64, err error) { return 20 << 30, 100 << 30, nil }

func (rootReserveFS) Withheld(string) (int64, error) { return 50 << 30, nil }

// The console, the metrics and the limit of retention.groups take a disk's usage from Space. They must agree with df,
// as the reassignment planner does.
func TestSpace_LeavesOutWhatIsReservedForRoot(t *testing.T) {
	ground := env.NewTest(1).Env
	ground.FS = rootReserveFS{ground.FS}
	d, err := Open(Options{Env: ground, Dir: "/data", NodeID: -1, Log: slog.New(slog.DiscardHandler), Stepped: true, JournalBytes: 8 << 20})
	f := &fixture{t: t, d: d}
	f.must(err)
	f.must(d.look())
	if free, total := d.Space(); free != 20<<30 || total != 50<<30 {
		t.Errorf("%d GiB free of %d, want 20 of 50", free>>30, total>>30)
	}
}
