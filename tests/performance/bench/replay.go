package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/prometheus/procfs"

	"holdfast/tests/harness/rig"
)

// replayKind says which of the replay benchmarks a row is.
type replayKind int

const (
	replayThrice   replayKind = iota + 1 // three consumers in turn, in a page cache that writes have filled
	replayOverflow                       // more than fits, beside producers
)

// replayRecords returns the number of 1 KiB records in a replayed topic.
func (o options) replayRecords() int { return 3 * o.records }

func (o options) replayBytes() int64 { return int64(o.replayRecords()) << 10 }

func replayRows() []row {
	fromDisk := figure{"bytes from the disk per byte of the topic", "fromDisk", "", floors{3: {most("", 1.1)}}}
	rows := []row{
		{name: "replay", title: "three consumers replay a topic in turn, with a full page cache", replay: replayThrice, partitions: 3,
			about: "the topic has one replica. A memory cgroup limits the page cache to twice its size, and other writes have filled it.",
			figures: []figure{
				{"MB/s of the first", "first", "", nil},
				{"MB/s of the second", "MB/s", "", floors{3: {least("kafka", 0.95)}}},
				{cpuLabel + " of the second", "brokerCPUs/GB", "", floors{3: {most("kafka", 1.2)}}},
				fromDisk,
			}},
		{name: "overflow", title: "a busy and a quiet topic beside a replay of twice the page cache", replay: replayOverflow, partitions: 1,
			about: "the busy topic gets 2,000 records a second in 6 partitions, and the quiet one 100 in 100.",
			figures: []figure{
				{"busy, produce p99", "busy.p99", "ms", nil},
				{"quiet, produce p50", "produce.p50", "ms", nil},
				{"quiet, produce p99", "produce.p99", "ms", nil},
				{"quiet, end to end p99", "e2e.p99", "ms", nil},
				{"MB/s of the replay", "MB/s", "", nil},
			}},
	}
	for i := range rows {
		rows[i].brokers, rows[i].systems = []int{3}, defaults
	}
	return rows
}

// fillTopic creates a topic and writes records of 1 KiB to it. The caller removes the topic, unless there is an error.
func (f *field) fillTopic(ctx context.Context, s *system, t rig.Topic, records int) (remove func(), err error) {
	remove, err = s.makeTopic(ctx, t)
	if err != nil {
		return nil, err
	}
	if _, err = f.kbenchOn(ctx, s, t.Name, int(t.Partitions), strings.Fields(writeRecords+strconv.Itoa(records))); err != nil {
		remove()
		return nil, err
	}
	return remove, nil
}

// writeHistory is fillTopic for a topic that is then only on the disk. One replica is enough, because only the leader
// serves the reads.
func (r row) writeHistory(ctx context.Context, f *field, s *system, topic string) (remove func(), err error) {
	remove, err = f.fillTopic(ctx, s, rig.Topic{Name: topic, Partitions: int32(r.partitions), Replicas: 1}, f.o.replayRecords())
	if err != nil {
		return nil, err
	}
	if _, err = evict(s.dir, topic); err != nil {
		remove()
		return nil, err
	}
	return remove, nil
}

// replayInFullCache writes a history, limits the page cache, fills it with other writes, and then measures the replay.
func (r row) replayInFullCache(ctx context.Context, f *field, s *system, topic string) (m measurement, err error) {
	cacheBytes, measure := 2*f.o.replayBytes(), r.replayInTurn
	if r.replay == replayOverflow {
		cacheBytes, measure = f.o.replayBytes()/2, r.besideReplay
	}
	history := topic + "-history"
	removeHistory, err := r.writeHistory(ctx, f, s, history)
	if err != nil {
		return m, err
	}
	defer removeHistory()
	limit, err := limitCache(ctx, cacheBytes, s.processIDs()...)
	if err != nil {
		return m, err
	}
	defer func() { err = errors.Join(err, limit.release()) }()
	filler := rig.Topic{Name: topic + "-filler", Partitions: int32(r.partitions), Replicas: int16(f.brokers)}
	removeFiller, err := f.fillTopic(ctx, s, filler, int(cacheBytes>>10)*3/2/f.brokers)
	if err != nil {
		return m, err
	}
	defer removeFiller()
	if err := errors.Join(f.syncData(), limit.checkFilled()); err != nil {
		return m, err
	}
	return measure(ctx, f, s, history)
}

// replayOnce reads a whole topic. The value fromDisk is the share of it that the brokers have read from the disk.
func (r row) replayOnce(ctx context.Context, f *field, s *system, topic string) (measurement, error) {
	before, errBefore := s.bytesFromDisk()
	line, err := f.kbenchOn(ctx, s, topic, r.partitions, []string{"cons", "-total", strconv.Itoa(f.o.replayRecords())})
	after, errAfter := s.bytesFromDisk()
	m := parse(line)
	m.values["fromDisk"] = float64(after-before) / float64(f.o.replayBytes())
	return m, errors.Join(errBefore, err, errAfter)
}

// bytesFromDisk returns how much the brokers have read from block devices since they started.
func (c *cluster) bytesFromDisk() (bytes uint64, err error) {
	for _, p := range c.procs {
		proc, err := procfs.NewProc(p.PID())
		if err != nil {
			return 0, err
		}
		io, err := proc.IO()
		if err != nil {
			return 0, err
		}
		bytes += io.ReadBytes
	}
	return bytes, nil
}

// replayInTurn returns the second of three replays, with the rate of the first and the disk reads of all.
func (r row) replayInTurn(ctx context.Context, f *field, s *system, topic string) (m measurement, err error) {
	var replays [3]measurement
	fromDisk := 0.0
	for i := range replays {
		if replays[i], err = r.replayOnce(ctx, f, s, topic); err != nil {
			return m, err
		}
		fromDisk += replays[i].values["fromDisk"]
	}
	m = replays[1]
	m.values["first"], m.values["fromDisk"] = replays[0].values["MB/s"], fromDisk
	return m, nil
}

// The loads beside a replay. Each partition of the quiet topic gets about one record a second, so the replay can evict
// the end of its log between two appends.
const (
	busyLoad            = "lat -size 1024 -rate 2000 -warm 2s -dur "
	quietLoad           = "lat -size 1024 -rate 100 -keys 10000 -warm 2s -dur "
	busyLoadPartitions  = 6
	quietLoadPartitions = 100
)

// besideReplay measures the latencies of a busy and a quiet topic, while a consumer reads the history again and again.
func (r row) besideReplay(ctx context.Context, f *field, s *system, history string) (measurement, error) {
	topics := []rig.Topic{
		{Name: history + "-busy", Partitions: busyLoadPartitions, Replicas: int16(f.brokers)},
		{Name: history + "-quiet", Partitions: quietLoadPartitions, Replicas: int16(f.brokers)},
	}
	for _, t := range topics {
		remove, err := s.makeTopic(ctx, t)
		if err != nil {
			return measurement{}, err
		}
		defer remove()
		if err := s.awaitReplicas(ctx, t.Name, int(t.Partitions)); err != nil {
			return measurement{}, err
		}
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	passes := make(chan readTotals, 1)
	go func() { passes <- r.replayUntil(reading, f, s, history) }()
	var loads sync.WaitGroup
	var lines [2]string
	var errs [2]error
	for i, load := range []string{busyLoad, quietLoad} {
		args := strings.Fields(load + (f.o.last / 2).String())
		loads.Go(func() { lines[i], errs[i] = f.kbenchOn(ctx, s, topics[i].Name, int(topics[i].Partitions), args) })
	}
	loads.Wait()
	stop()
	read := <-passes
	if err := errors.Join(errs[0], errs[1], read.err); err != nil {
		return measurement{}, err
	}
	busy, m := parse(lines[0]), parse(lines[1])
	if busy.values["errs"]+m.values["errs"] > 0 || read.mb == 0 {
		return m, fmt.Errorf("a load had errors, or the replay has read nothing (%.0f MB): %s", read.mb, lines)
	}
	m.values["busy.p99"], m.values["MB/s"] = busy.values["produce.p99"], read.mb/read.seconds
	return m, nil
}

// replayUntil reads the whole topic repeatedly until ctx ends.
func (r row) replayUntil(ctx context.Context, f *field, s *system, topic string) (read readTotals) {
	for ctx.Err() == nil {
		pass, err := r.replayOnce(ctx, f, s, topic)
		if err != nil && ctx.Err() == nil {
			return readTotals{err: err}
		}
		read.add(pass)
	}
	return read
}
