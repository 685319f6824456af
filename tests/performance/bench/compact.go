package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

// keyedLog is a topic of one replica with records of 100 B, whose keys are drawn uniformly. Every system gets the same records.
type keyedLog struct{ partitions, records, keys, segmentBytes int }

// keyedLog returns the log that the benchmarks compact, with a partition for each broker. With the default of -records,
// it has about a gigabyte and 200,000 keys.
func (f *field) keyedLog() keyedLog {
	records := f.o.records * 80 / 3
	return keyedLog{partitions: f.brokers, records: records, keys: max(1, records/40), segmentBytes: max(1<<20, 4*records)}
}

// compactedBytes is the size below which the compaction of a partition counts as finished. Its closed segments are
// smaller than this when fully compacted, and larger while any of them is still dirty.
func (l keyedLog) compactedBytes() int64 { return int64(130*l.keys/l.partitions + l.segmentBytes/2) }

func compactionCostRow() row {
	return row{name: "compactcost", title: "compaction of 1 GB in records of 100 B, with 200,000 keys", brokers: []int{3},
		about: "each broker has one partition, without further replicas.", systems: defaults, job: compactionCost,
		figures: jobFigures(0.5)}
}

// compactionCost measures log compaction on brokers that have no other work.
func compactionCost(ctx context.Context, f *field, s *system, topic string) (m measurement, err error) {
	err = f.withKeyedLog(ctx, s, topic, func(bytes int64, compact func() error) error {
		m, err = s.timeJob(bytes, compact)
		return err
	})
	return m, err
}

// withKeyedLog writes a keyedLog to the disk, and calls `use` with the size of its closed segments and a function that has
// them compacted.
func (f *field) withKeyedLog(ctx context.Context, s *system, topic string, use func(bytes int64, compact func() error) error) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(rig.Options(s.addr, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16<<10),
		kgo.MaxBufferedRecords(100_000), kgo.ProducerLinger(5*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	soon := kadm.AlterConfig{Name: "log.cleaner.backoff.ms", Value: new("100")}
	if _, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{soon}); err != nil {
		return err
	}
	defer func() {
		_, _ = adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: soon.Name}})
	}()
	l := f.keyedLog()
	remove, err := s.makeTopic(ctx, rig.Topic{Name: topic, Partitions: int32(l.partitions), Replicas: 1,
		Configs: map[string]string{"segment.bytes": strconv.Itoa(l.segmentBytes), "file.delete.delay.ms": "0"}})
	if err != nil {
		return err
	}
	defer remove()
	if err := errors.Join(l.fill(ctx, cl, topic), f.syncData()); err != nil {
		return err
	}
	var bytes int64
	for p := range l.partitions {
		closed := closedBytes(s.dir, topic, p)
		if closed <= l.compactedBytes() {
			return fmt.Errorf("%s-%d has only %d bytes to compact: raise -records", topic, p, closed)
		}
		bytes += closed
	}
	return use(bytes, func() error { return l.compact(ctx, adm, s.dir, topic) })
}

// compaction benchmarks log compaction twice: on an idle broker to measure its CPU cost, and under load to measure
// its effect on produce latency.
func (r row) compaction(ctx context.Context, f *field, s *system, topic string) (m measurement, err error) {
	if m, err = compactionCost(ctx, f, s, topic+"-cost"); err != nil {
		return m, err
	}
	took := time.Duration(m.values["seconds"] * float64(time.Second))
	args := slices.Concat(r.args, []string{"-dur", max(took, time.Second).String()})
	alone, err := f.load(ctx, s, topic+"-alone", r.partitions, args)
	if err != nil {
		return m, err
	}
	remove, err := s.makeTopic(ctx, rig.Topic{Name: topic, Partitions: int32(r.partitions), Replicas: int16(f.brokers)})
	if err != nil {
		return m, err
	}
	defer remove()
	return m, f.withKeyedLog(ctx, s, topic+"-beside", func(_ int64, compact func() error) error {
		compacted := make(chan error, 1)
		go func() {
			pause(ctx, time.Second) // Let the load warm up first.
			compacted <- compact()
		}()
		line, err := f.kbenchOn(ctx, s, topic, r.partitions, args)
		m.values["produce.p99"], m.values["alone.p99"] = parse(line).values["produce.p99"], parse(alone).values["produce.p99"]
		m.values["ratio"] = m.values["produce.p99"] / m.values["alone.p99"]
		return errors.Join(err, <-compacted)
	})
}

// fill produces the log's records.
func (l keyedLog) fill(ctx context.Context, cl *kgo.Client, topic string) error {
	dice, value := rand.New(rand.NewPCG(1, 1)), make([]byte, 100)
	var failed atomic.Pointer[error]
	for range l.records {
		key := binary.BigEndian.AppendUint64([]byte("customer"), dice.Uint64N(uint64(l.keys)))
		cl.Produce(ctx, &kgo.Record{Topic: topic, Key: key, Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.Store(&err)
			}
		})
	}
	if err := cl.Flush(ctx); err != nil || failed.Load() == nil {
		return err
	}
	return *failed.Load()
}

// compact sets cleanup.policy=compact on a topic, and waits until each partition below `dir` has shrunk to
// compactedBytes.
func (l keyedLog) compact(ctx context.Context, adm *kadm.Client, dir, topic string) error {
	answers, err := adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, topic)
	if err != nil || answers[0].Err != nil {
		return fmt.Errorf("make %s a compacted topic: %v, %w", topic, answers, err)
	}
	for p := range l.partitions {
		for closedBytes(dir, topic, p) > l.compactedBytes() && ctx.Err() == nil {
			pause(ctx, 20*time.Millisecond)
		}
	}
	return ctx.Err()
}

// closedBytes returns the total size of the segments of a partition, excluding the active segment.
func closedBytes(dir, topic string, partition int) (bytes int64) {
	var files []string
	for depth := "*"; len(files) == 0 && len(depth) < 8; depth += "/*" {
		files, _ = filepath.Glob(filepath.Join(dir, depth, fmt.Sprint(topic, "-", partition), "*.log"))
	}
	for _, name := range files[:max(len(files)-1, 0)] {
		if info, err := os.Stat(name); err == nil { // An error means that compaction has just replaced the file.
			bytes += info.Size()
		}
	}
	return bytes
}

// cpuSeconds returns the total CPU time that the system's brokers have used.
func (s *system) cpuSeconds() float64 {
	// The error is ignored, because a dead broker makes the next request fail anyway.
	seconds, _, _ := usageDifference([2]*system{{cluster: &cluster{}}, s})
	return seconds
}

// compactedAtRest measures the idle CPU usage of a separate broker that has 1,000 compacted partitions with one
// record each.
func (r row) compactedAtRest(ctx context.Context, f *field, s *system) (m measurement, err error) {
	own := *s
	if own.cluster, err = f.launch(s, filepath.Join(f.dir, s.name+"-compacted")); err != nil {
		return m, err
	}
	defer f.end(own.cluster)
	cl, err := kgo.NewClient(rig.Options(own.addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return m, err
	}
	defer cl.Close()
	topic := rig.Topic{Name: "table", Partitions: int32(r.partitions), Replicas: 1, Configs: map[string]string{"cleanup.policy": "compact"}}
	remove, err := own.makeTopic(ctx, topic)
	if err != nil {
		return m, err
	}
	defer remove()
	var records []*kgo.Record
	for p := range topic.Partitions {
		records = append(records, &kgo.Record{Topic: topic.Name, Partition: p, Key: []byte("key"), Value: []byte("value")})
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return m, err
	}
	pause(ctx, f.o.rest)
	before, began := own.cpuSeconds(), time.Now()
	pause(ctx, f.o.rest/2)
	return measurement{values: map[string]float64{"percent": 100 * (own.cpuSeconds() - before) / time.Since(began).Seconds()}}, ctx.Err()
}
