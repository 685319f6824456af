//go:build rig

package compat_test

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestKafkaDumpTool lets Apache Kafka's own tool read the segments, indexes and
// producer snapshots that every loaded broker leaves when it stops, some of them
// closed and some active.
func TestKafkaDumpTool(t *testing.T) {
	rig.Kafka(t)
	b := start(t)
	if b.data == "" && b.cluster == nil {
		t.Skip("no data directory named")
	}
	began := time.Now()
	topic := topicName("dump")
	cl := rig.NewClient(t, b.addr, kgo.DefaultProduceTopic(topic))
	rig.CreateTopics(t, cl, rig.Topic{Name: topic, Partitions: 1, Replicas: rig.DefaultReplicas, Configs: map[string]string{"segment.bytes": "1048576"}})
	sent := fillEveryCodec(t, b.addr, topic)
	dirs := []string{b.data}
	if b.cluster == nil {
		b.stop()
	} else {
		dirs = stopInSync(t, b.cluster, topic)
	}
	var files left
	for i, dir := range dirs {
		own := readWithTool(t, filepath.Join(dir, topic+"-0"), sent)
		if i == 0 {
			mustComplain(t, own.logs[0], own.indexes)
		}
		files.add(own)
	}
	rig.Record(t, rig.Result{
		What: "Apache Kafka's DumpLogSegments reads segments, indexes and producer snapshots without a complaint" + onBrokers(),
		Sent: int64(sent), Acknowledged: int64(sent), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%d segments, %d indexes, %d snapshots, %d records", len(files.logs), len(files.indexes), len(files.snapshots), sent*len(dirs)),
	})
}

// stopInSync stops the brokers when each has all of the topic, and returns their
// data directories.
func stopInSync(t *testing.T, c *cluster.Cluster, topic string) (dirs []string) {
	t.Helper()
	if _, err := c.WaitPartition(time.Minute, kafka.TopicPartition{Topic: topic}, "every replica in sync", func(p cluster.Partition) bool { return len(p.ISR) == len(c.Nodes) }); err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	for _, n := range c.Nodes {
		dirs = append(dirs, n.Place.DataDir)
		group.Go(func() {
			if err := n.Stop(30 * time.Second); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	return dirs
}

// left is files of partitions.
type left struct{ logs, indexes, snapshots []string }

func (l *left) add(more left) {
	l.logs, l.indexes, l.snapshots = append(l.logs, more.logs...), append(l.indexes, more.indexes...), append(l.snapshots, more.snapshots...)
}

// readWithTool gives the tool every file of a partition that holds so many records.
func readWithTool(t *testing.T, dir string, records int) left {
	t.Helper()
	files := left{logs: glob(t, dir, "*.log"), indexes: append(glob(t, dir, "*.index"), glob(t, dir, "*.timeindex")...), snapshots: glob(t, dir, "*.snapshot")}
	if len(files.logs) < 3 {
		t.Fatalf("%d segments in %s, want several", len(files.logs), dir)
	}
	read := 0
	for _, log := range files.logs {
		out := dump(t, "--files", log, "--deep-iteration")
		complaints(t, log, out)
		read += strings.Count(out, "| offset: ")
	}
	if read != records {
		t.Errorf("the dump tool reads %d records in %s, %d were acknowledged", read, dir, records)
	}
	indexes := strings.Join(files.indexes, ",")
	complaints(t, "indexes", dump(t, "--files", indexes, "--verify-index-only"))
	out := dump(t, "--files", indexes, "--index-sanity-check")
	complaints(t, "indexes", out)
	if got := strings.Count(out, "passed sanity check"); got != len(files.indexes) {
		t.Errorf("%d of %d indexes pass the sanity check:\n%s", got, len(files.indexes), out)
	}
	for _, snapshot := range files.snapshots {
		complaints(t, snapshot, dump(t, "--files", snapshot))
	}
	return files
}

// fillEveryCodec writes about 8 MiB and returns the number of records.
func fillEveryCodec(t *testing.T, addr, topic string) int {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	sent := 0
	for _, codec := range codecs {
		cl := rig.NewClient(t, addr, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(codec.franz), kgo.ProducerBatchMaxBytes(64<<10))
		for i := range 3000 {
			value := make([]byte, 500)
			copy(value, fmt.Sprintf("%s %d", codec.name, i))
			for j := 20; j < len(value); j++ {
				value[j] = byte(i * j >> 3)
			}
			cl.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Errorf("produce: %v", err)
				}
			})
			sent++
		}
		if err := cl.Flush(ctx); err != nil {
			t.Fatal(err)
		}
	}
	return sent
}

func dump(t *testing.T, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	out, err := rig.KafkaTool(ctx, t, "org.apache.kafka.tools.DumpLogSegments", args...).CombinedOutput()
	if err != nil {
		return string(out) + "\nException: " + err.Error()
	}
	return string(out)
}

// complaint matches whatever the tool says about a file that it does not like.
var complaint = regexp.MustCompile(`(?i)isvalid: false|mismatch|out of order|non-consecutive|corrupt|exception|could not|error`)

// quirk is what the tool says with --deep-iteration of every segment that does
// not start at offset 0, Kafka's own included.
var quirk = regexp.MustCompile(`Non-consecutive offsets in .*\n  -1 is followed by \d+\n`)

func complaints(t *testing.T, file, out string) {
	t.Helper()
	for line := range strings.Lines(quirk.ReplaceAllString(out, "")) {
		if complaint.MatchString(line) {
			t.Errorf("%s: the dump tool complains: %s", file, strings.TrimSpace(line))
			return
		}
	}
}

// mustComplain shows that a damaged copy is noticed: otherwise silence would
// mean nothing.
func mustComplain(t *testing.T, log string, indexes []string) {
	t.Helper()
	dir := t.TempDir()
	bad := filepath.Join(dir, filepath.Base(log))
	b, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	b = flip(b)
	if err := os.WriteFile(bad, b, 0o644); err != nil {
		t.Fatal(err)
	}
	if out := dump(t, "--files", bad); !complaint.MatchString(out) {
		t.Errorf("a flipped bit in %s is not noticed", log)
	}
	var index string
	for _, i := range indexes {
		if st, err := os.Stat(i); err == nil && strings.HasSuffix(i, ".index") && filepath.Base(i) == strings.TrimSuffix(filepath.Base(log), ".log")+".index" && st.Size() > 0 {
			index = i
		}
	}
	if index == "" {
		t.Fatalf("%s has no index with an entry", log)
	}
	if err := os.WriteFile(bad, flip(b), 0o644); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadFile(index)
	if err != nil {
		t.Fatal(err)
	}
	entries[7] ^= 0x04 // the position of the first entry
	badIndex := filepath.Join(dir, filepath.Base(index))
	if err := os.WriteFile(badIndex, entries, 0o644); err != nil {
		t.Fatal(err)
	}
	if out := dump(t, "--files", badIndex, "--verify-index-only"); !complaint.MatchString(out) {
		t.Errorf("a wrong position in %s is not noticed:\n%s", index, out)
	}
}

// flip turns one bit in the records of the first batch: the base offset, which
// no checksum of Kafka's covers, is not the place.
func flip(b []byte) []byte {
	b[100] ^= 0x10
	return b
}

func glob(t *testing.T, dir, pattern string) []string {
	t.Helper()
	var out []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if ok, _ := filepath.Match(pattern, filepath.Base(path)); ok {
			out = append(out, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range out {
		if _, err := strconv.ParseUint(strings.SplitN(filepath.Base(p), ".", 2)[0], 10, 63); err != nil {
			t.Errorf("%s is not named by its base offset", p)
		}
	}
	return out
}
