package datadir

import (
	"log/slog"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/storage/log"
)

// Neither appends nor preallocated blocks may use up the disk reserve, even if many logs preallocate at once.
func TestFullDiskLeavesRoomForCompaction(t *testing.T) {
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
