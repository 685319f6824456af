package partition_test

import (
	"syscall"
	"testing"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// In page-cache mode, a record may be acknowledged only after the write to the OS has succeeded. That also holds
// while a topic enters or leaves the mode, when small appends are buffered in memory for the journal.
func TestPageCache_AFailedWriteIsNotAcknowledged(t *testing.T) {
	for what, c := range map[string]struct{ before, leaves bool }{
		"in the mode": {}, "leaving it": {leaves: true}, "entering it": {before: true},
	} {
		for _, cause := range []error{syscall.EIO, vfs.ErrNoSpace} {
			var disk *vfs.Mem
			var l *log.Log
			w := newWorld(t, func(s *config.Topic, o *partition.Options) {
				if l = o.Log; !c.before {
					s.Durability = config.DurabilityPageCache
				}
			})
			disk = w.disk
			strict := log.DefaultConfig()
			strict.Journaled = c.before || c.leaves
			l.SetConfig(strict)
			w.append(partition.WaitISR, nil, "a")
			w.storage.flush()
			broken := func() func() { return disk.Inject(vfs.Fault{Op: vfs.OpWrite, Path: "/d/t-0/*.log", Err: cause}) }
			if !c.before {
				defer broken()()
			}
			p := w.append(partition.WaitISR, nil, "b")
			if c.before {
				defer broken()()
				cached := *w.Config()
				cached.Durability = config.DurabilityPageCache
				l.SetConfig(log.DefaultConfig())
				w.SetConfig(&cached)
			}
			if code, waits := w.outcome(p); code == kafka.ErrNone && !waits || w.Offsets().HighWatermark != 1 {
				t.Errorf("%s, %v: the record is acknowledged, though no file has it: %+v", what, cause, w.Offsets())
			}
		}
	}
}
