package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"holdfast/tests/harness/rig"
)

const (
	// equalRate is the bandwidth of both disk and link, in bytes per second. It is so low that the CPU does not matter.
	equalRate = 25_000_000
	// equalRecords is the number of 1 KiB records that fill about six responses of 48 MiB.
	equalRecords = "280000"
)

// equalLinkRow shows whether a broker uses its disk and its network at the same time. If they take turns, the rate halves.
func equalLinkRow() row {
	return row{name: "historylink", title: "read throughput from disk on 48 partitions, with a disk and a link of 25 MB/s each",
		brokers: []int{1}, cloud: true, history: true, partitions: 48, systems: defaults,
		fill:    strings.Fields(writeRecords + equalRecords + " -batch 16384 -keys 100000"),
		args:    strings.Fields("cons -partition-bytes 1048576 -total " + equalRecords),
		figures: []figure{{rateLabel, "MB/s", "", floors{1: {least("kafka", 1)}}}}}
}

// readOverEqualLink fills a topic, evicts it from the page cache, and reads it with disk and link limited to equalRate.
func (r row) readOverEqualLink(ctx context.Context, f *field, s *system, topic string) (m measurement, err error) {
	if f.o.loopback {
		return m, errors.New("this row slows the network down, so it needs its own namespace: leave out -loopback")
	}
	remove, err := s.makeTopic(ctx, rig.Topic{Name: topic, Partitions: int32(r.partitions), Replicas: 1})
	if err != nil {
		return m, err
	}
	defer remove()
	if _, err := f.kbenchOn(ctx, s, topic, r.partitions, r.fill); err != nil {
		return m, err
	}
	if _, err := evict(s.dataDirs[0], topic); err != nil {
		return m, err
	}
	if err := trafficControl(fmt.Sprintf("qdisc add dev lo root tbf rate %dbps burst 256kb latency 200ms", equalRate)); err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, trafficControl("qdisc delete dev lo root"), f.volumes.release()) }()
	speed := rig.CloudVolume
	speed.Bandwidth = equalRate
	if err := errors.Join(f.volumes[0].Sync(), f.volumes[0].Set(speed)); err != nil {
		return m, err
	}
	line, err := f.kbenchOn(ctx, s, topic, r.partitions, r.args)
	return parse(line), err
}

func trafficControl(args string) error {
	if out, err := exec.Command("tc", strings.Fields(args)...).CombinedOutput(); err != nil {
		return fmt.Errorf("tc %s: %w: %s", args, err, out)
	}
	return nil
}
