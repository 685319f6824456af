package tierread_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/archive"
)

// addFullChunks appends chunks of 16 blocks of about 1 MiB, as a busy partition has them.
func (r *rig) addFullChunks(n int) {
	r.addChunks(n, 16_000, slices.Repeat([]string{strings.Repeat("r", 64)}, 16)...)
}

// The target is 100 MB/s, and the first record within 500 ms.
func BenchmarkOneConsumer(b *testing.B) {
	r := newRig(b, 0)
	r.addFullChunks(32)
	var first time.Duration
	for b.Loop() {
		r.restart(0)
		began := time.Now()
		r.await(r.request(0, 0))
		first = max(first, time.Since(began))
		served, _ := r.consumeAll(1)
		b.SetBytes(served)
	}
	b.ReportMetric(float64(first.Milliseconds()), "ms-to-first-record")
}

// The target is 200 chunks a second.
func BenchmarkSmallChunks(b *testing.B) {
	r := newRig(b, 0)
	r.addChunks(1500, 1000, "rrrr")
	for b.Loop() {
		r.restart(0)
		r.consumeAll(1)
	}
	b.ReportMetric(float64(b.N*len(r.chunks))/b.Elapsed().Seconds(), "chunks/s")
}

// The target is that each byte is downloaded at most 1.2 times. Each read takes a quarter of a block, so blocks must
// stay in the cache while other partitions wait for room.
func BenchmarkThousandColdPartitions(b *testing.B) {
	r := newRig(b, 0)
	r.addChunks(1, 16_000, slices.Repeat([]string{strings.Repeat("r", 64)}, 4)...)
	r.maxBytes = 256 << 10
	var served, peak int64
	for b.Loop() {
		r.restart(0)
		bytes, cache := r.consumeAll(1000)
		served, peak = served+bytes, max(peak, cache)
		b.SetBytes(bytes)
	}
	b.ReportMetric(float64(r.store.bytes.Load())/float64(served), "downloads/byte")
	b.ReportMetric(float64(peak)/(1<<20), "cache-MiB")
}

// The target is that a reader needs no more memory for ten times the history. The benchmark reads the first 640 chunks
// of 4 partitions, and reports the heap that the reader holds afterwards.
func BenchmarkMemoryByHistory(b *testing.B) {
	for _, chunks := range []int{50_000, 500_000} {
		b.Run(fmt.Sprint("chunks=", chunks), func(b *testing.B) {
			r := newRig(b, 0)
			r.addChunks(640, 1000, "rrrr")
			readable := r.end
			for e := r.chunks[0]; len(r.chunks) < chunks; r.end = e.To {
				e.From, e.To, e.Name = r.end, r.end+4, archive.Name(2, uint64(r.end), archive.KindChunk)
				r.chunks = append(r.chunks, e)
			}
			r.publish()
			r.end = readable
			var held, peak int64
			for b.Loop() {
				r.restart(0)
				before := liveHeap()
				_, peak = r.consumeAll(4)
				held = liveHeap() - before
			}
			b.ReportMetric(float64(held)/1024, "heap-KiB")
			b.ReportMetric(float64(peak)/1024, "cache-KiB")
		})
	}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // The second collection empties the pools of the JSON decoder.
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
