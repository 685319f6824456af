package node

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// These constants control when an idle broker returns memory to the operating system. The Go runtime keeps about
// twice the live heap, and releases the excess only after minutes. With many partitions, that excess is most of
// their memory cost.
const (
	trimEvery    = 2 * time.Second
	trimLogs     = 1000    // With fewer logs and fewer schemas than this, a forced garbage collection is not worthwhile.
	idleAllocMax = 1 << 20 // The most bytes that an idle broker allocates per trimEvery.
	trimMinGain  = 4 << 20 // The least growth of the heap, in bytes, that is worth a trim.
)

// heapUse holds the total bytes that the process has allocated so far, and the resident size of its heap.
type heapUse struct{ allocated, resident uint64 }

func readHeapUse() (u heapUse) {
	const heap = "/memory/classes/heap/"
	samples := make([]metrics.Sample, 4)
	for i, name := range [...]string{"/gc/heap/allocs:bytes", heap + "objects:bytes", heap + "unused:bytes", heap + "free:bytes"} {
		samples[i].Name = name
	}
	metrics.Read(samples)
	u.allocated = samples[0].Value.Uint64()
	for _, s := range samples[1:] {
		u.resident += s.Value.Uint64()
	}
	return u
}

// trimmer decides when to return memory to the operating system: after the heap has grown and the broker has become
// idle.
type trimmer struct {
	served      int64  // Total bytes produced and fetched, as of the last check.
	allocated   uint64 // Total bytes allocated, as of the last check.
	minResident uint64 // The smallest resident heap size since the last trim.
}

// isDue reports whether memory should be released. The parameter `served` is the total bytes produced and fetched
// so far. Any traffic prevents a trim, because a slow client causes few allocations but would still be delayed by
// the collection.
func (t *trimmer) isDue(u heapUse, served int64) bool {
	quiet := u.allocated-t.allocated <= idleAllocMax && served == t.served
	t.served, t.allocated, t.minResident = served, u.allocated, min(t.minResident, u.resident)
	return quiet && u.resident >= t.minResident+trimMinGain
}

// trimMemory returns unused heap memory to the operating system whenever a broker with many partitions or schemas
// becomes idle. It runs until ctx ends.
func (n *Node) trimMemory(ctx context.Context) {
	var t trimmer
	for n.wait(ctx, trimEvery) == nil {
		totals := &n.broker.Totals
		isLarge := n.dir.Logs() >= trimLogs || n.schemas.registrar.Status().IDs >= trimLogs
		if isLarge && t.isDue(readHeapUse(), totals.BytesIn.Load()+totals.BytesOut.Load()) {
			debug.FreeOSMemory()
			t.minResident = readHeapUse().resident
		}
	}
}
