package cluster_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/sizetest"
)

// idleVariable names the environment variable through which package tests/performance/idle gives TestIdlePartitions
// the partition count, the broker count and the idle time. That package measures the brokers' work.
const idleVariable = "HOLDFAST_IDLE"

// idleCost is the work that brokers did during a period without requests.
type idleCost struct {
	disk    int64  // number of disk operations
	objects uint64 // number of heap allocations
}

// idle starts brokers, creates partitions, and returns the work done while they are idle for the duration d.
func idle(t *testing.T, partitions, brokers int, d time.Duration) (did idleCost) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: brokers, Seed: 1})
		c := f.Client()
		for i := range 10 {
			f.CreateTopic(c, "t"+strconv.Itoa(i), int32(partitions/10), int16(brokers))
		}
		c.Close()
		<-time.After(5 * time.Minute) // until checkpoints have nothing left to write
		var disk atomic.Int64
		for _, b := range f.Brokers {
			b.Env.Disk.SetLatency(clock.Real{}, func(vfs.Op, string, int) time.Duration {
				disk.Add(1)
				return 0
			})
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		<-time.After(d)
		runtime.ReadMemStats(&after)
		did = idleCost{disk: disk.Load(), objects: after.Mallocs - before.Mallocs}
	})
	return did
}

// Idle partitions must cost almost nothing. An hour with 10,000 partitions may take hardly more disk operations and
// allocations than an hour with 10: a few directories are checked every second for deleted files. Package
// tests/performance/idle measures the remaining work.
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
