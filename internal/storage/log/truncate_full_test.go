package log_test

import (
	"bytes"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// The disk has no room for one kind of file that recovery can rebuild. The truncation succeeds, the log takes other
// records at the same offsets, and a power cut loses none of them.
func TestTruncateSuffix_FullDiskSkipsExpendableFiles(t *testing.T) {
	for _, files := range []string{"*.index", "*.timeindex", "*.window", "leader-epoch-checkpoint*"} {
		t.Run(files, func(t *testing.T) {
			disk := newMem(1)
			o := testOptions(disk)
			o.Config.SegmentBytes = 1 << 20
			l := mustCreate(t, o)
			write := func(epoch kafka.LeaderEpoch, batches int) {
				for range batches {
					b := batchOf(l.End(), epoch, 1, 10<<10, 1000, nil)
					_, err := l.Append(b, headersOf(b), 1000)
					must(t, err)
				}
			}
			write(1, 130)
			write(2, 10)
			write(3, 10)
			_, err := l.Checkpoint()
			must(t, err)
			disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: files, Err: vfs.ErrNoSpace})
			must(t, l.TruncateSuffix(125))
			write(4, 30)
			must(t, l.Sync())
			want := readAll(t, l, 0)

			o.FS = disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
			l, _ = mustOpen(t, o, log.Replay{})
			if !bytes.Equal(readAll(t, l, 0), want) {
				t.Errorf("after a power cut the log ends at %d, or has other records; want 155", l.End())
			}
			if epoch, end := l.EpochFloor(3); epoch != 1 || end != 125 {
				t.Errorf("the last epoch up to 3 is %d and ends at %d, want 1 and 125", epoch, end)
			}
		})
	}
}
