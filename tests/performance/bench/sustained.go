package main

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"time"
)

// Of each partition of a load that lasts so much is kept, in segments of this size,
// and the brokers look for what is older every second: with Kafka's five minutes
// the disk would have to hold what comes in them.
const (
	sustainedKeep    = 256 << 20
	sustainedSegment = 64 << 20
	sustainedCheck   = "log.retention.check.interval.ms=1000"
)

// withRetention is the system with topics that keep only so much.
func (s *system) withRetention() *system {
	own := *s
	own.configs = map[string]string{
		"retention.bytes": fmt.Sprint(sustainedKeep), "segment.bytes": fmt.Sprint(sustainedSegment), "file.delete.delay.ms": "1000",
	}
	maps.Copy(own.configs, s.configs)
	own.retains = true
	return &own
}

// sustained writes as fast as it can for a long time, while retention deletes as much
// as comes: the rate is one that could go on.
func (r row) sustained(ctx context.Context, f *field, s *system) (measurement, error) {
	c, err := f.launch(s, filepath.Join(f.dir, r.name), sustainedCheck)
	if err != nil {
		return measurement{}, err
	}
	defer f.end(c)
	own := s.withRetention()
	own.cluster = c
	watching, stop := context.WithCancel(ctx)
	defer stop()
	largest := make(chan int64, 1)
	go func() { largest <- watchSize(watching, c.dir) }()
	line, err := f.load(ctx, own, r.name, r.partitions, r.timed(f.o))
	if err != nil {
		return measurement{}, err
	}
	stop()
	m := parse(line)
	m.values["TB/day"] = m.values["MB/s"] * 24 * 3600 / 1e6
	m.values["disk"] = float64(<-largest) / float64(f.brokers) / 1e9
	return m, nil
}

// watchSize looks at the files below dir until ctx ends, and returns their largest sum.
func watchSize(ctx context.Context, dir string) (largest int64) {
	for {
		sum := int64(0)
		_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				if info, err := d.Info(); err == nil { // else it was deleted just now
					sum += info.Size()
				}
			}
			return nil
		})
		largest = max(largest, sum)
		select {
		case <-ctx.Done():
			return largest
		case <-time.After(time.Second):
		}
	}
}
