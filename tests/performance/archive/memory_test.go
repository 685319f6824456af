//go:build rig

package archive_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/prometheus/procfs"

	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/sizetest"
)

// Two single brokers get the same partitions and records, and their peak memory is compared. One of them makes
// backups, reads them back, and is its own controller. At its second restore point, every partition is idle. The
// peak includes garbage that Go has not collected yet.
func BenchmarkMemory(b *testing.B) {
	for _, count := range []int{100, sizetest.Pick(300, 10_000)} {
		b.Run(fmt.Sprint(count, "-partitions"), func(b *testing.B) {
			store := inMemory(b)
			plain, backed := startInMemory(b, ""), startInMemory(b, store)
			do(b, backed, "archive", "init", "--yes")
			fill(b, plain, count)
			fill(b, backed, count)
			stored, read := timePoint(b, backed)
			b.ReportMetric(stored, "first-point-s")
			b.ReportMetric(read, "read-back-s")
			uploaded := objectsOfPartitions(b, store)
			stored, _ = timePoint(b, backed)
			b.ReportMetric(stored, "idle-point-s")
			if now := objectsOfPartitions(b, store); len(uploaded) < count || !slices.Equal(now, uploaded) {
				b.Errorf("%d partitions have uploaded %d objects, and %d after a point at rest", count, len(uploaded), len(now))
			}
			off, on := peak(b, plain), peak(b, backed)
			b.ReportMetric(off, "MB-off")
			b.ReportMetric(on, "MB-on")
			b.ReportMetric(on-off, "MB-more")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// startInMemory starts a broker on an in-memory file system, which saves the minutes that a disk needs to create
// and remove 10,000 logs. The files do not count as resident memory.
func startInMemory(b *testing.B, store string) sites.Holdfast {
	h := newCluster(b, 1, store)
	h.Places[0].DataDir = filepath.Join(inMemory(b), "data")
	h.Start()
	return h
}

// fill writes one record to every partition, and enough for full archive chunks to ten partitions.
func fill(b *testing.B, h sites.Holdfast, count int) {
	p := newProducer(b, h)
	defer p.cl.Close()
	each := min(count, 1000)
	for i := range count / each {
		p.create(fmt.Sprint("topic-", i), int32(each), true)
	}
	p.flood("topic-0", 10, sizetest.Pick(10_000, 400_000))
}

// objectsOfPartitions lists the store's per-partition objects, whose paths are ARCHIVE/TOPIC/PARTITION/NAME.
func objectsOfPartitions(b *testing.B, store string) []string {
	names, err := filepath.Glob(filepath.Join(store, "*/*/*/*"))
	must(b, err)
	return names
}

func peak(b *testing.B, h sites.Holdfast) float64 {
	proc, err := procfs.NewProc(h.Processes()[0].PID())
	must(b, err)
	status, err := proc.NewStatus()
	must(b, err)
	return float64(status.VmHWM) / 1e6
}
