package main

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/tests/harness/rig"
)

const (
	// oldRecords is the number of 1 KiB records that the row history reads, and burstRecords the number that it writes
	// to another topic before each read.
	oldRecords, burstRecords = "600000", "200000"
	writeRecords             = "prod -size 1024 -linger 5ms -warm 0s -total "
	// historyReads is the number of reads in one round. A read takes about a second, so its rate varies widely.
	historyReads = 3
)

func historyRow() row {
	return row{name: "history", title: "read throughput on 600 MB from disk, right after a burst of writes at full speed",
		history: true, args: strings.Fields("cons -total " + oldRecords),
		figures: []figure{
			{rateLabel, "MB/s", "", floors{3: {least("kafka", 1)}}}, {cpuLabel, "brokerCPUs/GB", "", nil},
			{compilerLabel, compilerKey, "", nil},
		}}
}

func historyOverTLS() row {
	r := historyRow()
	r.name, r.title, r.tls, r.systems = "tlshistory", "read throughput over TLS on 600 MB from disk", true, defaults
	r.figures[1].floors = floors{3: {most("kafka", 0.5)}}
	return r
}

// readHistory fills a topic, reads it historyReads times, and returns the read with the median rate.
func (r row) readHistory(ctx context.Context, f *field, s *system, topic string) (measurement, error) {
	old, busy := topic+"-old", topic+"-busy"
	for _, t := range []rig.Topic{
		{Name: old, Partitions: int32(r.partitions), Replicas: 1, Configs: s.configs}, // Only the leader serves the reads.
		{Name: busy, Partitions: int32(r.partitions), Replicas: int16(f.brokers), Configs: s.configs},
	} {
		remove, err := s.makeTopic(ctx, t)
		if err != nil {
			return measurement{}, err
		}
		defer remove()
	}
	if _, err := f.kbenchOn(ctx, s, old, r.partitions, strings.Fields(writeRecords+oldRecords)); err != nil {
		return measurement{}, err
	}
	var reads []measurement
	for range historyReads {
		m, err := r.readAfterBurst(ctx, f, s, old, busy)
		if err != nil {
			return m, err
		}
		reads = append(reads, m)
	}
	slices.SortFunc(reads, func(a, b measurement) int { return cmp.Compare(a.values["MB/s"], b.values["MB/s"]) })
	return reads[len(reads)/2], s.checkInSync(ctx)
}

// readAfterBurst writes to the topic `busy`, and then measures a read of the topic `old` from disk.
func (r row) readAfterBurst(ctx context.Context, f *field, s *system, old, busy string) (measurement, error) {
	if err := f.syncData(); err != nil { // Otherwise the eviction would wait for dirty pages, and delay the read.
		return measurement{}, err
	}
	if _, err := f.kbenchOn(ctx, s, busy, r.partitions, strings.Fields(writeRecords+burstRecords)); err != nil {
		return measurement{}, err
	}
	// Evict last, so that the read gets the freed memory before the host of a virtual machine takes it back.
	if _, err := evict(s.dir, old); err != nil {
		return measurement{}, err
	}
	args := r.args
	if r.tls {
		args = s.overTLS(args)
	}
	compiled, began := s.compilerSeconds(), time.Now()
	line, err := f.kbenchOn(ctx, s, old, r.partitions, args)
	m := parse(line)
	if s.maker == apacheKafka {
		m.values[compilerKey] = max(0, s.compilerSeconds()-compiled) / time.Since(began).Seconds()
	}
	return m, err
}
