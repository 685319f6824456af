//go:build rig

package archive_test

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/sizetest"
	"holdfast/tests/harness/stores"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	partitions  = 3
	recordBytes = 1000
)

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func inMemory(b *testing.B) string {
	dir, err := os.MkdirTemp("/dev/shm", "holdfast-backups-")
	must(b, err)
	b.Cleanup(func() { must(b, os.RemoveAll(dir)) })
	return dir
}

func newCluster(b *testing.B, brokers int, store string) sites.Holdfast {
	h := sites.NewHoldfast(b, brokers, "archive.url="+store, "topic.delete.retention.ms=0")
	h.Confine(stores.Environment(b)...)
	return h
}

func start(b *testing.B, brokers int, store string) sites.Holdfast {
	h := newCluster(b, brokers, store)
	h.Start()
	return h
}

// do runs a holdfast command without logging it, because a benchmark prints everything that it logs.
func do(b *testing.B, h sites.Holdfast, args ...string) {
	b.Helper()
	if out, err := h.Try(args...); err != nil {
		b.Fatalf("holdfast %v: %v\n%s", args, err, out)
	}
}

// status returns the output of `archive status`. It ignores the exit status, which also reflects the archive's
// health.
func status(b *testing.B, h sites.Holdfast) (s archivecall.Status) {
	b.Helper()
	out, failed := h.Try("archive", "status", "--output", "json")
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&s); err != nil || s.Reading == nil {
		b.Fatalf("holdfast archive status: %v, %v\n%s", failed, err, out)
	}
	return s
}

// readMB returns the megabytes that the brokers have read back from the archive so far.
func readMB(b *testing.B, h sites.Holdfast) (sum float64) {
	for _, w := range status(b, h).Brokers {
		sum += float64(w.ReadBytes) / 1e6
	}
	return sum
}

// timePoint returns the seconds until a new restore point is stored, and the further seconds until it is verified.
func timePoint(b *testing.B, h sites.Holdfast) (stored, read float64) {
	began := time.Now()
	do(b, h, "archive", "point")
	storedAt, pause := time.Now(), 200*time.Millisecond
	for wanted := status(b, h).Watch.Newest.Point; ; pause = min(pause*5/4, 5*time.Second) {
		s := status(b, h)
		sound, _ := archive.ParsePointID(s.Reading.Verified) // zero if no point is verified yet
		if id, _ := archive.ParsePointID(wanted); sound.Compare(id) >= 0 {
			return storedAt.Sub(began).Seconds(), time.Since(storedAt).Seconds()
		}
		if s.Reading.DamageCount > 0 || time.Since(storedAt) > 10*time.Minute {
			b.Fatalf("point %s does not become sound: %+v", wanted, *s.Reading)
		}
		<-time.After(pause)
	}
}

// producer writes uncompressed batches, which are large whenever enough records are queued.
type producer struct {
	b     *testing.B
	cl    *kgo.Client
	value []byte
}

func newProducer(b *testing.B, h sites.Holdfast) producer {
	p := producer{b, rig.NewClient(b, h.Addr(), kgo.RequestTimeoutOverhead(time.Minute), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MaxBufferedRecords(20_000)), make([]byte, recordBytes)}
	_, err := rand.Read(p.value)
	must(b, err)
	return p
}

// create creates a topic and writes one record to each partition.
func (p producer) create(topic string, partitions int32, backedUp bool) {
	p.createWith(topic, partitions, map[string]string{"archive.enable": fmt.Sprint(backedUp)})
}

// createWith is like create, for a topic with the given settings.
func (p producer) createWith(topic string, partitions int32, configs map[string]string) {
	adm := kadm.NewClient(p.cl)
	adm.SetTimeoutMillis(120_000)
	must(p.b, rig.CreateTopic(p.b.Context(), adm, rig.Topic{Name: topic, Partitions: partitions, Replicas: rig.DefaultReplicas,
		Configs: configs}))
	p.flood(topic, partitions, int(partitions))
}

// flood produces the records as fast as possible and returns the throughput in MB/s.
func (p producer) flood(topic string, partitions int32, records int) float64 {
	began, first := time.Now(), kgo.AbortingFirstErrPromise(p.cl)
	for i := range records {
		p.cl.Produce(p.b.Context(), &kgo.Record{Topic: topic, Partition: int32(i) % partitions, Value: p.value}, first.Promise())
	}
	must(p.b, first.Err())
	return rateOf(records, began)
}

func rateOf(records int, since time.Time) float64 {
	return float64(records) * recordBytes / 1e6 / time.Since(since).Seconds()
}

// pace produces 15 MB/s and returns the p99 latency in ms. A record's latency is measured from its scheduled send
// time, which is also the record's key.
func (p producer) pace(topic string, d time.Duration) float64 {
	const each = time.Second / 15_000
	var answers sync.WaitGroup
	waits, began := make([]float64, d/each), time.Now()
	for i := range waits {
		due := began.Add(time.Duration(i) * each).Truncate(time.Millisecond)
		time.Sleep(time.Until(due))
		answers.Add(1)
		key := binary.BigEndian.AppendUint64(nil, uint64(due.UnixNano()))
		p.cl.Produce(p.b.Context(), &kgo.Record{Topic: topic, Partition: int32(i % partitions), Key: key, Value: p.value},
			func(_ *kgo.Record, err error) {
				if waits[i] = time.Since(due).Seconds() * 1000; err != nil {
					p.b.Error(err)
				}
				answers.Done()
			})
	}
	answers.Wait()
	return percentile(waits, 99)
}

func percentile(values []float64, n int) float64 {
	return slices.Sorted(slices.Values(values))[len(values)*n/100]
}

// On three brokers, the benchmark alternates between a topic with backups and one without, and reports medians. A
// restore point is made every second, so that chunks are read back during the flood, and read-MB is the amount.
// catch-up-s is the time to store a point after a flood, and read-back-s is the time to verify it. Deferred work
// shows in those two figures and is finished before the next round.
func BenchmarkProducers(b *testing.B) {
	h := start(b, 3, inMemory(b))
	do(b, h, "archive", "init", "--yes")
	do(b, h, "cluster", "config", "set", "archive.interval.ms=1000", "--yes")
	p, figures := newProducer(b, h), map[string][]float64{}
	note := func(name string, value float64) { figures[name] = append(figures[name], value) }
	p.create("warm-up", partitions, false)
	p.flood("warm-up", partitions, sizetest.Pick(1000, 100_000))
	for round := range sizetest.Pick(2, 6) {
		backedUp, mode := false, "off"
		if round%4 == 1 || round%4 == 2 { // The order is off, on, on, off, so that neither mode always runs second.
			backedUp, mode = true, "on"
		}
		topic := fmt.Sprint("round-", round)
		p.create(topic, partitions, backedUp)
		note("p99-ms-"+mode, p.pace(topic, sizetest.Pick(time.Second, 10*time.Second)))
		before := readMB(b, h)
		note("MB/s-"+mode, p.flood(topic, partitions, sizetest.Pick(20_000, 400_000)))
		note("read-MB-"+mode, readMB(b, h)-before)
		stored, read := timePoint(b, h)
		note("catch-up-s-"+mode, stored)
		note("read-back-s-"+mode, read)
	}
	median := func(name string) float64 { return percentile(figures[name], 50) }
	for name := range figures {
		b.ReportMetric(median(name), name)
	}
	b.Log("each round:", figures)
	b.ReportMetric(median("MB/s-on")/median("MB/s-off"), "rate-ratio")
	b.ReportMetric(median("p99-ms-on")/median("p99-ms-off"), "p99-ratio")
	b.ReportMetric(0, "ns/op")
}

// The benchmark times the whole restore command in a new cluster and compares it with a producer in that cluster.
// The new cluster backs up neither topic. empty-s is the fixed overhead, measured by restoring a topic with three
// records.
func BenchmarkRestore(b *testing.B) {
	store, records := inMemory(b), sizetest.Pick(20_000, 2_000_000)
	lost := start(b, 3, store)
	do(b, lost, "archive", "init", "--yes")
	p := newProducer(b, lost)
	p.create("empty", partitions, true)
	p.create("orders", partitions, true)
	p.flood("orders", partitions, records)
	do(b, lost, "archive", "point")
	p.cl.Close()
	lost.KillAll()
	for _, place := range lost.Places {
		must(b, os.RemoveAll(place.DataDir))
	}

	h := start(b, 3, store)
	p = newProducer(b, h)
	p.create("produced", partitions, false)
	produced, began := p.flood("produced", partitions, records), time.Now()
	do(b, h, "archive", "restore", "--topic", "orders", "--yes")
	restored, began := rateOf(records, began), time.Now()
	do(b, h, "archive", "restore", "--topic", "empty", "--yes")
	b.ReportMetric(time.Since(began).Seconds(), "empty-s")

	ends, err := kadm.NewClient(p.cl).ListEndOffsets(b.Context(), "orders")
	must(b, err)
	lacking := int64(records + partitions)
	if ends.Each(func(end kadm.ListedOffset) { lacking -= end.Offset }); lacking != 0 {
		b.Fatalf("the restored topic lacks %d records", lacking)
	}
	b.ReportMetric(produced, "MB/s-producer")
	b.ReportMetric(restored, "MB/s-restore")
	b.ReportMetric(restored/produced, "ratio")
	b.ReportMetric(0, "ns/op")
}
