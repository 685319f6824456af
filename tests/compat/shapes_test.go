//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// shape is a kind of log that compaction produces and that clients are known to have had trouble with.
type shape struct {
	name  string
	codec string // codec is set if the shape needs a compression codec that not every client supports.
	write func(*draft)
	// If reaps is true, tombstones are removed. If small is true, segments are 4 KiB, provided that the broker
	// allows that size.
	reaps, small bool
	// transactions replaces write for a topic that is only mirrored. It has one pattern per transaction, and a
	// pattern that begins with `goes` is aborted.
	transactions []string
}

// A batch is described by a pattern in which each of these letters stands for one record.
const (
	stays   = 'o' // the only value of its key
	goes    = '.' // a value that a later record supersedes
	large   = 'O' // a surviving record that fills most of a small segment
	deletes = 'x' // a tombstone with a unique key
)

var shapes = []shape{
	{name: "batches with holes", write: func(d *draft) { d.holes("none", "gzip", "snappy", "lz4") }},
	{name: "zstd batches with holes", codec: "zstd", write: func(d *draft) { d.holes("zstd") }},
	{name: "runs of empty batches", small: true, write: func(d *draft) {
		// Compaction keeps the headers of each producer's last five batches. Runs of such empty batches lie at the
		// start, between records and before the end, and the longest run fills several segments.
		for _, producers := range []int{2, 1, 30, 2} {
			for i := range producers {
				d.batches(codecs[i%4].name, slices.Repeat([]string{"..."}, 6)...)
			}
			d.batches("none", "o")
		}
		d.batches("gzip", "..", "..", "..")
	}},
	{name: "segments that end in a hole", small: true, write: func(d *draft) { d.batches("none", "O...", "O...", ".O..", "O...") }},
	{name: "removed tombstones at the end", reaps: true, write: func(d *draft) {
		d.batches("none", "ooo", "o.x.o", ".x.x", "o.x", "xxx", "x", "xx")
	}},
}

// transactionalShapes are the log shapes of a mirror, which has an empty batch for each transaction marker and each
// aborted transaction.
var transactionalShapes = []shape{
	{name: "committed transactions", transactions: []string{"oo", "o", "ooo"}},
	{name: "runs of aborted transactions", transactions: []string{"..", ".", "oo", ".", "...", "o", "o", ".", "..", "."}},
}

// holes writes batches from which compaction removes the first records, the last records, some, all or none.
func (d *draft) holes(codecs ...string) {
	for _, codec := range codecs {
		d.batches(codec, "...ooo", "ooo...", "o..o..o", "......", "oooo", "o.x.o", "..o..", ".", "o.....")
	}
}

// draft is a single-partition topic that is being written.
type draft struct {
	t     *testing.T
	addr  string
	topic string
	base  int64   // base is the timestamp of offset 0. Each further offset is one second later.
	all   []event // indexed by offset; a tombstone has no value
}

// batches writes one batch per pattern, with a new idempotent producer.
func (d *draft) batches(codec string, patterns ...string) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cl := rig.NewClient(d.t, d.addr, kgo.DefaultProduceTopic(d.topic), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(codecs[codecNumbers[codec]].franz))
	defer cl.Close()
	for _, pattern := range patterns {
		var answers kgo.FirstErrPromise
		for _, letter := range pattern {
			cl.Produce(ctx, d.next(letter), answers.Promise())
		}
		if err := errors.Join(cl.Flush(ctx), answers.Err()); err != nil {
			d.t.Fatal(err)
		}
	}
}

// next returns the record for a pattern letter. All `goes` records share one key, so only the last of them survives
// compaction.
func (d *draft) next(letter rune) *kgo.Record {
	i := len(d.all)
	e := event{Offset: int64(i), Time: d.base + int64(i)*1000, Key: fmt.Sprint("key-", i), Header: strconv.Itoa(i)}
	e.Value = strings.Repeat(fmt.Sprint("value ", i), 10)
	switch letter {
	case goes:
		e.Key = "again"
	case large:
		e.Value = strings.Repeat("v", 3000)
	case deletes:
		e.Value = ""
	}
	d.all = append(d.all, e)
	r := &kgo.Record{Key: []byte(e.Key), Timestamp: time.UnixMilli(e.Time)}
	r.Headers = []kgo.RecordHeader{{Key: "n", Value: []byte(e.Header)}}
	if letter != deletes {
		r.Value = []byte(e.Value)
	}
	return r
}

// cleaned is a topic together with the records that must be left after compaction.
type cleaned struct {
	shape
	topic string
	base  int64
	left  []event
}

// cleanSoon is the setting that makes the log cleaner check for work every 50 ms.
const cleanSoon = "log.cleaner.backoff.ms=50"

// makeShapes writes a topic of each shape and waits until the broker has compacted them. It uses only Apache Kafka
// features, so that a client's failure can be reproduced against Kafka.
func makeShapes(t *testing.T, b broker) (all []cleaned) {
	t.Helper()
	cl := rig.NewClient(t, b.addr)
	_, ours := rig.DefaultTarget(t).(rig.Holdfast)
	for _, s := range shapes {
		if s.reaps && !ours {
			continue // Apache Kafka keeps tombstones until new records trigger another cleaner run.
		}
		d := draft{t: t, addr: b.addr, topic: topicName("cleaned"), base: time.Now().Add(-time.Hour).UnixMilli()}
		configs := map[string]string{"min.cleanable.dirty.ratio": "0.001"}
		if s.small && ours {
			configs["segment.bytes"] = "4096"
		}
		if s.reaps {
			configs["delete.retention.ms"] = "0"
		}
		rig.CreateTopics(t, cl, rig.Topic{Name: d.topic, Partitions: 1, Replicas: rig.DefaultReplicas, Configs: configs})
		s.write(&d)
		all = append(all, d.finish(s, cl))
	}
	for _, c := range all {
		var got []event
		for deadline := time.Now().Add(2 * time.Minute); len(got) == 0 || len(got) > len(c.left); time.Sleep(100 * time.Millisecond) {
			if got = readThrough(t, b.addr, c.topic); time.Now().After(deadline) {
				break
			}
		}
		if err := sameEvents(got, c.left); err != nil {
			t.Fatalf("%s, after cleaning: %v", c.name, err)
		}
	}
	return all
}

// finish rolls the topic's segment with a last record, enables compaction, and returns the expected result.
func (d *draft) finish(s shape, cl *kgo.Client) cleaned {
	alterTopic(d.t, cl, d.topic, "segment.ms", "1")
	time.Sleep(200 * time.Millisecond) // Let the config change reach every broker.
	last := stays
	if s.reaps {
		last = deletes
	}
	d.batches("none", string(last))
	alterTopic(d.t, cl, d.topic, "cleanup.policy", "compact")
	c := cleaned{shape: s, topic: d.topic, base: d.base}
	for i, e := range d.all {
		superseded := slices.ContainsFunc(d.all[i+1:], func(later event) bool { return later.Key == e.Key })
		if reaped := s.reaps && e.Value == "" && i < len(d.all)-1; !superseded && !reaped {
			c.left = append(c.left, e)
		}
	}
	return c
}

func alterTopic(t *testing.T, cl *kgo.Client, topic, name, value string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	answers, err := kadm.NewClient(cl).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: name, Value: &value}}, topic)
	for _, a := range answers {
		err = errors.Join(err, a.Err)
	}
	if err != nil {
		t.Fatalf("set %s of %s: %v", name, topic, err)
	}
}

// compactNow runs `holdfast topic compact`.
func compactNow(t *testing.T, addr, topic string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, rig.Binary(t), "topic", "compact", topic, "-b", addr).CombinedOutput(); err != nil {
		return fmt.Errorf("topic compact %s: %w: %s", topic, err, out)
	}
	return nil
}

// readThrough reads every partition of a topic up to its current end offset.
func readThrough(t *testing.T, addr, topic string) (all []event) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	cl := rig.NewClient(t, addr, kgo.ConsumeTopics(topic))
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		t.Fatalf("find the end of %s: %v", topic, err)
	}
	open := ends[topic]
	maps.DeleteFunc(open, func(_ int32, end kadm.ListedOffset) bool { return end.Offset == 0 })
	for len(open) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("read %s up to %v: %v", topic, open, err)
		}
		all = append(all, fromFranz(fetches.Records())...)
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset+1 >= open[r.Partition].Offset {
				delete(open, r.Partition)
			}
		})
	}
	return all
}

// sameEvents returns an error if the records differ in number, offset, timestamp, key, value or header.
func sameEvents(got, want []event) error {
	for i, w := range want {
		if i == len(got) {
			return fmt.Errorf("%d of %d records; the next one is at offset %d", i, len(want), w.Offset)
		}
		if g := got[i]; g.Offset != w.Offset || g.Time != w.Time || g.Key != w.Key || g.Value != w.Value || g.Header != w.Header {
			return fmt.Errorf("record %d has offset %d, time %d, key %.40q and value %.40q, want %d, %d, %q and %.40q",
				i, g.Offset, g.Time, g.Key, g.Value, w.Offset, w.Time, w.Key, w.Value)
		}
	}
	if len(got) > len(want) {
		return fmt.Errorf("%d records, want %d", len(got), len(want))
	}
	return nil
}
