package brokers_test

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/sizetest"
)

// idleVariable is what package tests/performance/idle says to TestIdlePartitions: how many partitions there
// are, how many brokers, and for how long nobody uses them. It counts what the brokers do.
const idleVariable = "HOLDFAST_IDLE"

// idled is what brokers did in a time in which nobody wanted anything of them.
type idled struct {
	disk    int64  // operations
	objects uint64 // allocated
}

// idle starts brokers, makes partitions, and leaves them alone for a time.
func idle(t *testing.T, partitions, brokers int, d time.Duration) (did idled) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 1, brokers)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		for i := range 10 {
			f.createTopic(c, "t"+strconv.Itoa(i), int32(partitions/10), int16(brokers))
		}
		c.Close()
		<-time.After(5 * time.Minute) // until the last checkpoint has nothing to do
		var disk atomic.Int64
		for _, b := range f.boxes {
			b.ground.Disk.SetLatency(clock.Real{}, func(vfs.Op, string, int) time.Duration {
				disk.Add(1)
				return 0
			})
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		<-time.After(d)
		runtime.ReadMemStats(&after)
		did = idled{disk: disk.Load(), objects: after.Mallocs - before.Mallocs}
	})
	return did
}

// TestIdlePartitions: what nobody uses costs next to nothing. An hour with 10,000 partitions has
// hardly more disk operations and objects than one with 10: a few directories are looked at
// every second, to see whether somebody has deleted files. Package tests/performance/idle counts the rest.
func TestIdlePartitions(t *testing.T) {
	if order := os.Getenv(idleVariable); order != "" {
		words := strings.Fields(order)
		partitions, _ := strconv.Atoi(words[0])
		brokers, _ := strconv.Atoi(words[1])
		d, err := time.ParseDuration(words[2])
		if err != nil {
			t.Fatal(err)
		}
		idle(t, partitions, brokers, d)
		return
	}
	partitions, d := sizetest.Pick(2000, 10_000), sizetest.Pick(10*time.Minute, time.Hour)
	few, many := idle(t, 10, 1, d), idle(t, partitions, 1, d)
	t.Logf("%+v with 10 partitions, %+v with %d", few, many, partitions)
	if looks := int64(16 * d / time.Second); many.disk > few.disk+looks {
		t.Errorf("%d disk operations in %v with %d idle partitions, %d with 10", many.disk, d, partitions, few.disk)
	}
	if many.objects > 2*few.objects {
		t.Errorf("%d objects are allocated in %v with %d idle partitions, %d with 10", many.objects, d, partitions, few.objects)
	}
}
