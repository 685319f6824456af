package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/tests/harness/rig"
)

// withLimit lists the systems for benchmarks in which Holdfast without fsync ("cached") serves as the upper bound.
var withLimit = []string{"holdfast", "cached", "kafka", "kafkaf"}

// everydayRows returns benchmarks that resemble production use: several workloads at once, or one directly after
// another.
func everydayRows() []row {
	noHigher, noLower := floors{3: {most("kafka", 1)}}, floors{3: {least("kafka", 1)}}
	latency := []figure{{"produce p99", "produce.p99", "ms", noHigher}, {"produce p50", "produce.p50", "ms", nil},
		{"end to end p99", "e2e.p99", "ms", nil}}
	rows := []row{
		historyRow(), historyOverTLS(),
		{name: "latafter", title: "latency of writing 10,000 records of 1 KiB a second, right after a burst of writes at full " +
			"speed", figures: latency,
			fill: strings.Fields("prod -size 1024 -linger 5ms -warm 0s -dur 5s"),
			args: strings.Fields("lat -rate 10000 -size 1024 -dur 5s")},
		{name: "groups50", title: "latency with 200 producers and 50 consumer groups, at 1,000 records of 1 KiB a second",
			figures: latency,
			args:    strings.Fields("lat -rate 1000 -size 1024 -clients 200 -groups 50 -warm 3s")},
		{name: "groups3", title: "write throughput with records of 1 KiB while three consumer groups read the topic",
			args: strings.Fields("prod -size 1024 -linger 5ms -groups 3"),
			figures: []figure{{"MB/s", "MB/s", "", noLower}, {"total read throughput of the three consumer groups, MB/s",
				"read", "", noLower}}},
	}
	for i := range rows {
		rows[i].brokers, rows[i].partitions = []int{3}, 6
		if rows[i].systems == nil {
			rows[i].systems = withLimit
		}
	}
	return append(rows,
		row{name: "sync500", title: "500 producers write records of 100 B to 500 partitions, and wait for each acknowledgement",
			brokers: []int{3}, partitions: 500, systems: withFsync, args: strings.Fields("sync -clients 500 -size 100 -warm 5s"),
			figures: []figure{{"requests/s", "req/s", "", noLower}, {"CPU µs per request", "brokerCPUus/req", "", noHigher}}})
}

// firstLatencies starts a new cluster on simulated cloud volumes whose speed is limited from the start, and
// measures produce latency immediately.
func (r row) firstLatencies(ctx context.Context, f *field, s *system) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, clientMax)
	defer cancel()
	if err := f.volumes.limit(); err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, f.volumes.release()) }()
	dir := s.name + "-young"
	c, err := f.launch(s, filepath.Join(f.dir, dir))
	if err != nil {
		return m, err
	}
	defer func() {
		f.end(c)
		for _, v := range f.volumes {
			err = errors.Join(err, os.RemoveAll(filepath.Join(v.Path(), dir)))
		}
	}()
	own := *s
	own.cluster = c
	remove, err := own.makeTopic(ctx, rig.Topic{Name: r.name, Partitions: int32(r.partitions), Replicas: int16(f.brokers),
		Configs: s.configs})
	if err != nil {
		return m, err
	}
	defer remove()
	line, err := f.kbenchOn(ctx, &own, r.name, r.partitions, r.timed(f.o))
	if m = parse(line); err != nil || len(m.series) == 0 || m.values["errs"] > 0 {
		return m, errors.Join(err, errors.New("the load has failed: "+line))
	}
	m.values["worst"], m.values["worst.second"] = slices.Max(m.series), float64(slices.Index(m.series, slices.Max(m.series)))
	return m, nil
}
