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

// The compaction benchmark writes compactRecords records of 100 B, about a gigabyte, with keys drawn uniformly from
// compactKeys distinct keys. Every system under test gets the same records.
const (
	compactRecords = 8_000_000
	compactKeys    = 200_000
	compactSegment = 32 << 20
	// compactLeft is the size below which compaction counts as finished. The closed segments are smaller than this
	// when fully compacted, and larger while any of them is still dirty.
	compactLeft = 130*compactKeys + compactSegment/2
)

// compaction benchmarks log compaction twice: on an idle broker to measure its CPU cost, and under load to measure
// its effect on produce latency.
func (r row) compaction(ctx context.Context, f *field, s *system, topic string) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(rig.Options(s.addr, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16<<10),
		kgo.MaxBufferedRecords(100_000), kgo.ProducerLinger(5*time.Millisecond))...)
	if err != nil {
		return m, err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	soon := kadm.AlterConfig{Name: "log.cleaner.backoff.ms", Value: new("100")}
	if _, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{soon}); err != nil {
		return m, err
	}
	defer func() {
		_, _ = adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: soon.Name}})
	}()
	cost, beside := topic+"-cost", topic+"-beside"
	for _, name := range []string{cost, beside} {
		remove, err := s.makeTopic(ctx, rig.Topic{Name: name, Partitions: 1, Replicas: 1,
			Configs: map[string]string{"segment.bytes": strconv.Itoa(compactSegment), "file.delete.delay.ms": "0"}})
		if err != nil {
			return m, err
		}
		defer remove()
		if err := fillKeys(ctx, cl, name); err != nil {
			return m, err
		}
	}
	pause(ctx, f.o.rest/2) // Wait until both logs have been written to disk.
	size, before, began := closedBytes(s.dir, cost), s.cpuSeconds(), time.Now()
	if err := s.compact(ctx, adm, cost); err != nil {
		return m, err
	}
	took, mb := time.Since(began), float64(size)/1e6
	m.values = map[string]float64{"MB/cpu": mb / (s.cpuSeconds() - before), "MB/s": mb / took.Seconds()}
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
	compacted := make(chan error, 1)
	go func() {
		pause(ctx, time.Second) // Let the load warm up first.
		compacted <- s.compact(ctx, adm, beside)
	}()
	line, err := f.kbenchOn(ctx, s, topic, r.partitions, args)
	m.values["produce.p99"], m.values["alone.p99"] = parse(line).values["produce.p99"], parse(alone).values["produce.p99"]
	m.values["ratio"] = m.values["produce.p99"] / m.values["alone.p99"]
	return m, errors.Join(err, <-compacted)
}

// fillKeys produces the keyed records that the benchmark then compacts.
func fillKeys(ctx context.Context, cl *kgo.Client, topic string) error {
	dice, value := rand.New(rand.NewPCG(1, 1)), make([]byte, 100)
	var failed atomic.Pointer[error]
	for range compactRecords {
		key := binary.BigEndian.AppendUint64([]byte("customer"), dice.Uint64N(compactKeys))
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

// compact sets cleanup.policy=compact on a topic, and waits until the topic's closed segments have shrunk to
// compactLeft.
func (s *system) compact(ctx context.Context, adm *kadm.Client, topic string) error {
	answers, err := adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, topic)
	if err != nil || answers[0].Err != nil {
		return fmt.Errorf("make %s a compacted topic: %v, %w", topic, answers, err)
	}
	for closedBytes(s.dir, topic) > compactLeft && ctx.Err() == nil {
		pause(ctx, 20*time.Millisecond)
	}
	return ctx.Err()
}

// closedBytes returns the total size of the segments of a topic's partition 0, excluding the active segment.
func closedBytes(dir, topic string) (bytes int64) {
	var files []string
	for depth := "*"; len(files) == 0 && len(depth) < 8; depth += "/*" {
		files, _ = filepath.Glob(filepath.Join(dir, depth, topic+"-0", "*.log"))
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
