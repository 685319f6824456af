package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"holdfast/tests/harness/rig"
)

// historyRecords is the number of 1 KiB records in the topic for cold reads. Most disks cannot read that much
// during one measurement.
const historyRecords = 8_000_000

// coldReads measures produce latency with and without a consumer that reads old data from disk. Writing the old
// data can disturb the machine for a while, so the baseline runs both before and after that write, and the better
// baseline counts.
func (r row) coldReads(ctx context.Context, f *field, s *system, topic string) (measurement, error) {
	args := r.timed(f.o)
	first, err := f.load(ctx, s, topic+"-first", r.partitions, args)
	if err != nil {
		return measurement{}, err
	}
	history, total := topic+"-history", strconv.Itoa(historyRecords)
	// One replica is enough, because only the leader serves the reads.
	remove, err := s.makeTopic(ctx, rig.Topic{Name: history, Partitions: int32(r.partitions), Replicas: 1})
	if err != nil {
		return measurement{}, err
	}
	defer remove()
	fill := []string{"prod", "-size", "1024", "-linger", "5ms", "-warm", "0s", "-total", total}
	if _, err := f.kbenchOn(ctx, s, history, r.partitions, fill); err != nil {
		return measurement{}, err
	}
	if _, err := evict(s.dir, history); err != nil {
		return measurement{}, err
	}
	line, err := f.load(ctx, s, topic+"-alone", r.partitions, args)
	if err != nil {
		return measurement{}, err
	}
	alone := parse(line)
	if before := parse(first); before.values["produce.p99"] < alone.values["produce.p99"] {
		alone = before
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	passes := make(chan readTotals, 1)
	go func() { passes <- f.readAgain(reading, s, history, r.partitions) }()
	line, err = f.load(ctx, s, topic+"-beside", r.partitions, args)
	stop()
	read := <-passes
	if err = errors.Join(err, read.err); err != nil {
		return measurement{}, err
	}
	m := parse(line)
	if m.values["errs"]+alone.values["errs"] > 0 {
		return m, errors.New("the load had errors")
	}
	m.series, m.turn = slices.Concat(alone.series, m.series), len(alone.series)
	m.values["alone.p99"], m.values["ratio"] = alone.values["produce.p99"], m.values["produce.p99"]/alone.values["produce.p99"]
	if read.mb == 0 {
		return m, errors.New("no history was read")
	}
	if m.values["MB/s"] = read.mb / read.seconds; read.cached >= 0 {
		// Cap the percentage, because the files also contain record overhead that read.mb does not count.
		m.values["cached"] = min(100, 100*read.cached/read.mb)
	}
	return m, nil
}

// readTotals sums the results of repeated passes of a consumer over a topic.
type readTotals struct {
	mb, seconds float64
	cached      float64 // cached is the MB that the passes left in the page cache. It is negative if unknown.
	err         error
}

func (r *readTotals) add(pass measurement) {
	if mb := pass.values["MB"]; mb > 0 {
		r.mb, r.seconds = r.mb+mb, r.seconds+mb/pass.values["MB/s"]
	}
}

// readAgain reads the whole topic repeatedly until ctx ends. It evicts the topic from the page cache after each
// pass.
func (f *field) readAgain(ctx context.Context, s *system, topic string, partitions int) (r readTotals) {
	for ctx.Err() == nil && r.err == nil {
		line, err := f.kbenchOn(ctx, s, topic, partitions, []string{"cons", "-total", strconv.Itoa(historyRecords)})
		if err != nil && ctx.Err() == nil {
			return readTotals{err: err}
		}
		r.add(parse(line))
		cached, err := evict(s.dir, topic)
		r.cached, r.err = r.cached+float64(cached)/1e6, err
	}
	return r
}

// evict removes only the topic's segment files below dir from the page cache. It returns the number of bytes that
// were cached, or -1 if the kernel cannot report that (before Linux 6.5).
func evict(dir, topic string) (cached int64, err error) {
	files := 0
	err = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".log" || !strings.HasPrefix(filepath.Base(filepath.Dir(path)), topic+"-") {
			return nil // Errors are ignored, because unreadable entries belong to deleted topics.
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		files++
		var stat unix.Cachestat_t
		if cached < 0 || unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &stat, 0) != nil {
			cached = -1
		} else {
			cached += int64(stat.Cache) * int64(os.Getpagesize())
		}
		return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	})
	if err == nil && files == 0 {
		err = errors.New("no segment of " + topic + " is below " + dir)
	}
	return cached, err
}
