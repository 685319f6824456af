package fetcher

import (
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
)

func TestHands_ALargeAnswerIsAppendedSideBySide(t *testing.T) {
	const partitions, size = 6, 300 << 10
	inBubble(t, partitions, func(r *rig) {
		var (
			writing atomic.Int32
			met     atomic.Bool
			writes  []*write
		)
		r.follower.ground.Disk.SetLatency(r.follower.ground.Clock, func(op vfs.Op, _ string, n int) time.Duration {
			if op == vfs.OpWrite && n >= size && n < 2*size {
				writing.Add(1)
				// Spin, because fake time does not advance while a lock is held.
				for turns := 0; turns < 1e6 && !met.Load(); turns++ {
					met.CompareAndSwap(false, writing.Load() > 1)
					runtime.Gosched()
				}
				writing.Add(-1)
			}
			return 0
		})
		for i := range partitions {
			r.follow(i)
		}
		<-time.After(10 * time.Second)
		r.door.lose(errors.New("unplugged"))
		for i := range partitions {
			writes = append(writes, r.produce(i, strings.Repeat("x", size)))
		}
		r.door.back()
		for i, w := range writes {
			w.acked(10 * time.Second)
			r.same(i)
		}
		if !met.Load() {
			t.Error("one append has waited for the other")
		}
	})
}
