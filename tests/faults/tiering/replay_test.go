//go:build rig

package tiering_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/stores"
)

const (
	// The history has 400 MB, which is three times the cache.
	replayPartitions, replayRecords, replayRecordBytes = 200, 200, 10_000
	// A replay may add the cache of the sizing guide to the live heap. The allowance is for the connections, and for what
	// is downloaded during a measurement.
	replayCacheBytes, replayAllowance = 128 << 20, 48 << 20
	// A fetch that has waited this long for room in the cache gets a retriable error.
	replayDownloadWait = 2500 * time.Millisecond
)

// replay is one broker with an evicted history.
type replay struct{ sites.Holdfast }

func TestManyConsumersReplay(t *testing.T) {
	r := startReplay(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"fifty of mixed speeds", r.mixedSpeeds},
		{"allocations", r.allocations},
		{"clients that do not read", r.unreadReplies},
		{"first fetch with local records", r.firstFetch},
	} {
		r.KillAll() // Each step begins with an empty cache.
		r.Start()
		r.awaitEviction(t)
		before := r.peakMemory(t)
		t.Run(step.name, step.run)
		grown := r.peakMemory(t) - before
		if t.Logf("%s: the process grew by %d MiB", step.name, grown>>20); grown > 3*replayCacheBytes {
			t.Error("the sizing guide allows three times the cache")
		}
	}
}

func (r replay) peakMemory(t *testing.T) uint64 {
	proc, err := procfs.NewProc(r.Processes()[0].PID())
	must(t, err)
	status, err := proc.NewStatus()
	must(t, err)
	return status.VmHWM
}

func replayKey(partition int32, offset int64) []byte {
	return fmt.Appendf(nil, "%d/%d", partition, offset)
}

func startReplay(t *testing.T) replay {
	r := replay{sites.NewHoldfast(t, 1, "archive.url="+rig.TempDir(t), "archive.interval.ms=3000", "archive.settle.ms=100",
		"log.retention.check.interval.ms=500", "log.segment.delete.delay.ms=0")}
	r.Confine(stores.Environment(t)...)
	r.Start()
	r.Do("archive", "init", "--yes")
	cl := rig.NewClient(t, r.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(110_000),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RequestTimeoutOverhead(time.Minute))
	defer cl.Close()
	rig.CreateTopics(t, cl, rig.Topic{Name: topic, Partitions: replayPartitions, Replicas: 1, Configs: tiered},
		rig.Topic{Name: "local", Partitions: 1, Replicas: 1})
	ctx, first, value := within(t), kgo.AbortingFirstErrPromise(cl), make([]byte, replayRecordBytes)
	cl.Produce(ctx, &kgo.Record{Topic: "local"}, first.Promise())
	for p := range int32(replayPartitions) {
		for offset := range int64(replayRecords) {
			cl.Produce(ctx, &kgo.Record{Topic: topic, Partition: p, Key: replayKey(p, offset), Value: value}, first.Promise())
		}
	}
	must(t, first.Err())
	r.awaitEviction(t)
	return r
}

func (r replay) awaitEviction(t *testing.T) {
	adm := kadm.NewClient(rig.NewClient(t, r.Addr()))
	defer adm.Close()
	sites.Await(t, "all records are evicted", func() error {
		starts, err := adm.ListLocalLogStartOffsets(within(t), topic)
		for p := range int32(replayPartitions) {
			if start := starts[topic][p].Offset; start < replayRecords {
				return errors.Join(err, fmt.Errorf("the local log of partition %d starts at %d", p, start))
			}
		}
		return nil
	})
}

// Three groups replay the history. The slowest consumers leave each reply unread for four seconds.
func (r replay) mixedSpeeds(t *testing.T) {
	var consumers sync.WaitGroup
	r.checkMemory(t, func() {
		for i := range 50 {
			c := r.connect(t, i*12, 12)
			consumers.Go(func() { c.readAll(t, time.Duration(i%5)*time.Second) })
		}
		consumers.Wait()
	})
}

// Each record is read once, so no download serves two consumers.
func (r replay) allocations(t *testing.T) {
	before := r.Places[0].MemoryStat(t, "TotalAlloc")
	var consumers sync.WaitGroup
	for i := range 50 {
		c := r.connect(t, i*4, 4)
		consumers.Go(func() { c.readAll(t, time.Duration(i%5)*100*time.Millisecond) })
	}
	consumers.Wait()
	ratio := float64(r.Places[0].MemoryStat(t, "TotalAlloc")-before) / (replayPartitions * replayRecords * replayRecordBytes)
	if t.Logf("the broker allocated %.2f bytes for each byte served", ratio); ratio > 1.2 {
		t.Error("want at most 1.2")
	}
}

// Each of 150 clients sends enough fetches to fill its socket, and reads no reply until another consumer has finished.
func (r replay) unreadReplies(t *testing.T) {
	const fetches = 6
	var stuck []*replayConsumer
	r.checkMemory(t, func() {
		for i := range 150 {
			c := r.connect(t, i, 1)
			for range fetches {
				must(t, c.send())
			}
			stuck = append(stuck, c)
		}
		time.Sleep(3 * time.Second)
		began := time.Now()
		r.connect(t, 180, 20).readAll(t, 0)
		t.Logf("the other consumer took %v", time.Since(began))
	})
	var readers sync.WaitGroup
	for _, c := range stuck {
		readers.Go(func() {
			for range fetches {
				if c.offsets[0] = 0; c.receive() != nil {
					t.Errorf("the late reader of partition %d has lost its connection, or got wrong records", c.first)
					return
				}
			}
		})
	}
	readers.Wait()
}

// A consumer that connects anew for each fetch gets evicted records, although local ones are ready sooner.
func (r replay) firstFetch(t *testing.T) {
	local := kmsg.FetchRequestTopic{Topic: "local", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20}}}
	for p := range 5 { // A busy machine may need longer for a download than the fetch waits.
		c := r.connect(t, p, 1)
		must(t, c.send(local))
		if must(t, c.receive()); c.offsets[0] > 0 {
			return
		}
	}
	t.Error("no fetch had evicted records")
}

// checkMemory measures the broker's live heap once a second during `work`. It judges the upper quartile, because
// a sample in a burst of downloads includes garbage.
func (r replay) checkMemory(t *testing.T, work func()) {
	before, samples, done := r.Places[0].MemoryStat(t, "HeapAlloc"), []int64{}, make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for isDone := false; !isDone; {
		select {
		case <-done:
			isDone = true
		case <-time.After(time.Second):
		}
		samples = append(samples, r.Places[0].MemoryStat(t, "HeapAlloc"))
	}
	slices.Sort(samples)
	grown := samples[(len(samples)-1)*3/4] - before
	t.Logf("the live heap grew by %d MiB", grown>>20)
	if grown > replayCacheBytes+replayAllowance {
		t.Error("the heap exceeds the limit of the sizing guide")
	}
}

// replayConsumer fetches with the Java client's limits. Unlike a client library, it does not hide a closed connection.
type replayConsumer struct {
	conn    net.Conn
	first   int
	offsets []int64
	sentAt  time.Time
}

// connect returns a consumer of `count` partitions from `first` on. Partition numbers wrap around.
func (r replay) connect(t *testing.T, first, count int) *replayConsumer {
	conn, err := net.Dial("tcp", r.Addr())
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	must(t, errors.Join(conn.(*net.TCPConn).SetReadBuffer(64<<10), conn.SetDeadline(time.Now().Add(4*time.Minute))))
	return &replayConsumer{conn: conn, first: first, offsets: make([]int64, count)}
}

// readAll pauses between each fetch and the reading of its reply, as the Java client does while it processes records.
func (c *replayConsumer) readAll(t *testing.T, pause time.Duration) {
	defer c.conn.Close()
	for slices.Min(c.offsets) < replayRecords {
		err := c.send()
		time.Sleep(pause)
		if err = errors.Join(err, c.receive()); err != nil {
			t.Errorf("a consumer stopped at the offsets %v: %v", c.offsets, err)
			return
		}
	}
}

func (c *replayConsumer) send(more ...kmsg.FetchRequestTopic) error {
	q, history := kmsg.NewPtrFetchRequest(), kmsg.FetchRequestTopic{Topic: topic}
	for i, offset := range c.offsets {
		history.Partitions = append(history.Partitions,
			kmsg.FetchRequestTopicPartition{Partition: int32(c.first+i) % replayPartitions, FetchOffset: offset,
				PartitionMaxBytes: 1 << 20})
	}
	q.Version, q.MaxWaitMillis, q.MinBytes, q.MaxBytes, q.Topics = 5, 500, 1, 50<<20, slices.Insert(more, 0, history)
	c.sentAt = time.Now()
	_, err := c.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1))
	return err
}

// receive reads one reply, and checks the checksums and the order of its records.
func (c *replayConsumer) receive() error {
	var size int32
	if err := binary.Read(c.conn, binary.BigEndian, &size); err != nil {
		return err
	}
	frame, reply := make([]byte, size), kmsg.FetchResponse{Version: 5}
	if _, err := io.ReadFull(c.conn, frame); err != nil {
		return err
	}
	if err := reply.ReadFrom(frame[4:]); err != nil {
		return err
	}
	for i, p := range reply.Topics[0].Partitions {
		got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: c.offsets[i]}, &p, nil, nil)
		if errors.Is(got.Err, kerr.NotLeaderForPartition) && time.Since(c.sentAt) >= replayDownloadWait {
			continue
		}
		if got.Err != nil {
			return got.Err
		}
		for _, x := range got.Records {
			if want := replayKey(p.Partition, c.offsets[i]); !bytes.Equal(x.Key, want) {
				return fmt.Errorf("got the record %s, want %s", x.Key, want)
			}
			c.offsets[i]++
		}
	}
	return nil
}
