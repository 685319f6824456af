package node

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Go keeps as much memory again as is in use, and gives it back minutes after it was needed. With
// many partitions that is most of what they cost.
const (
	trimEvery = 2 * time.Second
	trimLogs  = 1000    // or schemas; with fewer, it is not worth a collection
	quietMost = 1 << 20 // bytes allocated in trimEvery by a broker that nobody uses
	trimLeast = 4 << 20 // bytes to be gained
)

// heapUse is what the process has allocated so far, and what its heap takes of the machine.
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

// trimmer decides when memory is given back: when work has left some, and has ended.
type trimmer struct {
	served    int64  // bytes of records, at the last look
	allocated uint64 // at the last look
	least     uint64 // resident since the last time
}

// isDue takes the bytes that producers and consumers have moved so far. A slow client allocates little, and would pay, too.
func (t *trimmer) isDue(u heapUse, served int64) bool {
	quiet := u.allocated-t.allocated <= quietMost && served == t.served
	t.served, t.allocated, t.least = served, u.allocated, min(t.least, u.resident)
	return quiet && u.resident >= t.least+trimLeast
}

// trimMemory gives the system back what a broker with many partitions or schemas does not need at rest.
func (n *Node) trimMemory(ctx context.Context) {
	var t trimmer
	for n.wait(ctx, trimEvery) == nil {
		totals := &n.broker.Totals
		isLarge := n.dir.Logs() >= trimLogs || n.schemas.registrar.Standing().IDs >= trimLogs
		if isLarge && t.isDue(readHeapUse(), totals.BytesIn.Load()+totals.BytesOut.Load()) {
			debug.FreeOSMemory()
			t.least = readHeapUse().resident
		}
	}
}
