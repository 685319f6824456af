//go:build rig

package archive_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/sizetest"
	"holdfast/tests/harness/stores"
)

// startOnSlowStore starts a cluster that makes a restore point every second, in a store that adds 50 ms to each call.
func startOnSlowStore(b *testing.B, brokers int) sites.Holdfast {
	h := sites.NewHoldfast(b, brokers, append(stores.StartGarage(b).DelayedSettings(50*time.Millisecond),
		"archive.interval.ms=1000", "archive.settle.ms=100", "log.retention.check.interval.ms=500", "log.segment.bytes=16777216",
		"log.segment.delete.delay.ms=0", "topic.delete.retention.ms=0")...)
	h.Confine(stores.Environment(b)...)
	h.Start()
	do(b, h, "archive", "init", "--yes")
	return h
}

// tiered has the settings of a topic that evicts its records as soon as it may.
var tiered = map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1000"}

// sumOffsets returns the sum of a topic's offsets, as `list` returns them.
func sumOffsets(b *testing.B, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string) (sum int64) {
	offsets, err := list(b.Context(), topic)
	must(b, errors.Join(err, offsets.Error()))
	offsets.Each(func(o kadm.ListedOffset) { sum += o.Offset })
	return sum
}

// evicted returns how many records of a topic have left the leaders' disks, and how many records the topic has.
func (p producer) evicted(topic string) (evicted, all int64) {
	adm := kadm.NewClient(p.cl)
	return sumOffsets(p.b, adm.ListLocalLogStartOffsets, topic), sumOffsets(p.b, adm.ListEndOffsets, topic)
}

func (p producer) awaitEviction(topic string) {
	sites.Await(p.b, "all records are evicted", func() error {
		if evicted, all := p.evicted(topic); evicted < all {
			return fmt.Errorf("%d of %d records are evicted", evicted, all)
		}
		return nil
	})
}

// alternate runs `round` in the order off, on, on, off, so that neither mode always runs second. It reports the median
// of each figure in each mode, and the ratio of the medians of the figures in `compared`.
func alternate(b *testing.B, round func(number int, on bool) map[string]float64, compared ...string) {
	figures := map[string][]float64{}
	for number := range sizetest.Pick(2, 6) {
		on, mode := false, "-off"
		if number%4 == 1 || number%4 == 2 {
			on, mode = true, "-on"
		}
		for name, value := range round(number, on) {
			figures[name+mode] = append(figures[name+mode], value)
		}
	}
	b.Log("each round:", figures)
	for name, values := range figures {
		b.ReportMetric(percentile(values, 50), name)
	}
	for _, name := range compared {
		b.ReportMetric(percentile(figures[name+"-on"], 50)/percentile(figures[name+"-off"], 50), name+"-ratio")
	}
	b.ReportMetric(0, "ns/op")
}

// Three brokers are flooded with records for a tiered topic ("on"), and for a topic that is only backed up ("off").
// A flood outruns the uploads, so sustained-MB/s also counts the time until all records are in a verified restore
// point, and with "on" until all are evicted. The target for both ratios is at least 0.9.
func BenchmarkTieringWrites(b *testing.B) {
	h := startOnSlowStore(b, 3)
	p := newProducer(b, h)
	p.create("warm-up", partitions, false)
	p.flood("warm-up", partitions, sizetest.Pick(1000, 100_000))
	alternate(b, func(number int, on bool) map[string]float64 {
		topic, configs := fmt.Sprint("round-", number), map[string]string{}
		if on {
			configs = tiered
		}
		p.createWith(topic, partitions, configs)
		timePoint(b, h)
		began, records := time.Now(), sizetest.Pick(10_000, 500_000)
		rate := p.flood(topic, partitions, records)
		timePoint(b, h)
		if on {
			p.awaitEviction(topic)
		}
		sustained := rateOf(records, began)
		// While any topic is tiered, the cluster reads its restore points back by the stricter rules.
		_, err := kadm.NewClient(p.cl).DeleteTopic(b.Context(), topic)
		must(b, err)
		return map[string]float64{"MB/s": rate, "sustained-MB/s": sustained}
	}, "MB/s", "sustained-MB/s")
}

// A producer writes 15 MB/s to three brokers, and a consumer follows it. With "on", another consumer replays evicted
// records at 30 MB/s. The full history is larger than the brokers' caches. The target for both ratios is at most 1.2.
// first-p99-ms is the producer's p99 while the replay starts. allocated/byte is for a replay alone; its target is 1.2.
func BenchmarkTieringReplay(b *testing.B) {
	h := startOnSlowStore(b, 3)
	p, lasts := newProducer(b, h), sizetest.Pick(time.Second, 10*time.Second)
	p.createWith("history", partitions, tiered)
	p.flood("history", partitions, sizetest.Pick(30_000, 600_000))
	p.awaitEviction("history")
	b.ReportMetric(allocatedByReplay(b, h, p), "allocated/byte")
	p.create("warm-up", partitions, false)
	p.pace("warm-up", lasts/4)
	alternate(b, func(number int, on bool) map[string]float64 {
		topic := fmt.Sprint("round-", number)
		p.create(topic, partitions, false)
		ctx, stop := context.WithCancel(b.Context())
		defer stop()
		var readers sync.WaitGroup
		var replayed, followed float64
		if on {
			cold := newConsumer(b, h, "history")
			readers.Go(func() { replayed = replay(ctx, b, cold) })
		}
		cl := newConsumer(b, h, topic)
		must(b, cl.PollFetches(ctx).Err()) // The consumer is connected before the measurement begins.
		readers.Go(func() { followed = follow(ctx, b, cl) })
		// A replay begins at full speed, until the read-ahead windows and the client's buffers are full.
		first := p.pace("warm-up", lasts*3/10)
		produced := p.pace(topic, lasts)
		stop()
		readers.Wait()
		return map[string]float64{"producer-p99-ms": produced, "reader-p99-ms": followed, "replay-MB/s": replayed,
			"first-p99-ms": first}
	}, "producer-p99-ms", "reader-p99-ms")
}

// allocatedByReplay reads the whole history, and returns the bytes that the brokers allocate for each byte of it. It
// subtracts what they allocate in the same time without a replay, mostly for restore points.
func allocatedByReplay(b *testing.B, h sites.Holdfast, p producer) float64 {
	allocated := func() (sum int64) {
		for _, place := range h.Places {
			sum += place.MemoryStat(b, "TotalAlloc")
		}
		return sum
	}
	_, all := p.evicted("history")
	before, left, began := allocated(), all, time.Now()
	ctx, stop := context.WithCancel(b.Context())
	defer stop()
	consume(ctx, b, newConsumer(b, h, "history"), func(*kgo.Record) {
		if left--; left == 0 {
			stop()
		}
	})
	took, after := time.Since(began), allocated()
	time.Sleep(took)
	idle := allocated() - after
	return float64(after-before-idle) / float64(all*recordBytes)
}

func newConsumer(b *testing.B, h sites.Holdfast, topic string) *kgo.Client {
	return rig.NewClient(b, h.Addr(), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.RequestTimeoutOverhead(time.Minute))
}

// consume passes fetched records to `each` until ctx ends, and then closes the client.
func consume(ctx context.Context, b *testing.B, cl *kgo.Client, each func(*kgo.Record)) {
	defer cl.Close()
	for fetches := cl.PollFetches(ctx); ctx.Err() == nil; fetches = cl.PollFetches(ctx) {
		if err := fetches.Err(); err != nil {
			b.Error(err)
			return
		}
		fetches.EachRecord(each)
	}
}

// replay reads at most 30 MB/s until ctx ends, and returns the rate in MB/s.
func replay(ctx context.Context, b *testing.B, cl *kgo.Client) float64 {
	began, records := time.Now(), 0
	consume(ctx, b, cl, func(*kgo.Record) {
		if records++; records%100 == 0 {
			time.Sleep(time.Until(began.Add(time.Duration(records) * time.Second / 30_000)))
		}
	})
	return rateOf(records, began)
}

// follow reads the records of producer.pace until ctx ends, and returns the p99 of their delays in ms.
func follow(ctx context.Context, b *testing.B, cl *kgo.Client) float64 {
	var delays []float64
	consume(ctx, b, cl, func(r *kgo.Record) {
		if len(r.Key) > 0 {
			delays = append(delays, time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(r.Key)))).Seconds()*1000)
		}
	})
	if len(delays) == 0 {
		b.Error("the consumer has received no record")
		return 0
	}
	return percentile(delays, 99)
}

// A single broker evicts a history, and then nine more of the same size. Its live heap is measured after the first and
// after the last eviction. The target for heap-ratio is 1.
func BenchmarkTieringHeap(b *testing.B) {
	h := startOnSlowStore(b, 1)
	p, records := newProducer(b, h), sizetest.Pick(3000, 200_000)
	// The broker allocates its buffers for full chunks at their first use, which must precede both measurements.
	p.create("warm-up", partitions, true)
	p.flood("warm-up", partitions, 30_000)
	p.createWith("history", partitions, tiered)
	heapAfter := func(histories int) float64 {
		for range histories {
			p.flood("history", partitions, records)
		}
		p.awaitEviction("history")
		timePoint(b, h)
		return liveHeap(b, h.Places[0])
	}
	once, tenTimes := heapAfter(1), heapAfter(9)
	b.ReportMetric(float64(records)*recordBytes/1e6, "history-MB")
	b.ReportMetric(once, "heap-MB-1x")
	b.ReportMetric(tenTimes, "heap-MB-10x")
	b.ReportMetric(tenTimes/once, "heap-ratio")
	b.ReportMetric(0, "ns/op")
}

// liveHeap returns a broker's heap in MB after a garbage collection. It takes the least of several measurements,
// because pooled buffers survive the first collection, and a restore point may be in progress.
func liveHeap(b *testing.B, place rig.Place) float64 {
	heaps := make([]float64, 5)
	for i := range heaps {
		heaps[i] = float64(place.MemoryStat(b, "HeapAlloc"))
	}
	return percentile(heaps, 0) / 1e6
}
