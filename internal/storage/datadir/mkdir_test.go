package datadir

import (
	"log/slog"
	"syscall"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// Open must succeed on a volume whose mount point is in a file system that does not support fsync.
func TestOpen_BelowAReadOnlyRoot(t *testing.T) {
	f, ground := &fixture{t: t}, env.NewTest(1)
	f.must(ground.Disk.MkdirAll("/mnt/data"))
	ground.Disk.Inject(vfs.Fault{Op: vfs.OpSyncDir, Path: "/mnt", Err: syscall.EINVAL})
	d, err := Open(Options{Env: ground.Env, Dir: "/mnt/data", NodeID: -1, Log: slog.New(slog.DiscardHandler)})
	f.must(err)
	f.must(d.Close())
}
