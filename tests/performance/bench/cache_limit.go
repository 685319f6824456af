package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"time"
)

// cgroupLayout names the files of one version of Linux's memory cgroups.
type cgroupLayout struct {
	root, limit, used string
	own               *regexp.Regexp // finds the process's cgroup in /proc/self/cgroup
	anonymous         *regexp.Regexp // finds the bytes of the heaps in memory.stat
	isNested          bool           // a cgroup with processes may have children
}

var cgroupLayouts = []cgroupLayout{
	{"/sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.usage_in_bytes",
		regexp.MustCompile(`(?m)^\d+:memory:(.*)$`), regexp.MustCompile(`(?m)^rss (\d+)$`), true},
	{"/sys/fs/cgroup", "memory.max", "memory.current",
		regexp.MustCompile(`(?m)^0::(.*)$`), regexp.MustCompile(`(?m)^anon (\d+)$`), false},
}

// cacheLimit is a memory cgroup that gives running brokers a page cache of a fixed size. The memory that they had before
// stays charged to their former cgroup, and the limit grows with their heaps, so every system gets the same cache.
type cacheLimit struct {
	cgroupLayout
	cluster     *cluster
	dir, former string
	bytes       int64

	stop      context.CancelFunc
	following sync.WaitGroup
	failure   error // of followHeaps
}

// limitCache moves the brokers into a new cgroup. The caller must call release.
func (c *cluster) limitCache(ctx context.Context, bytes int64) (*cacheLimit, error) {
	l := &cacheLimit{cluster: c, bytes: bytes}
	if err := l.create(); err != nil {
		return nil, fmt.Errorf("create a memory cgroup, which needs root: %w", err)
	}
	ctx, l.stop = context.WithCancel(ctx)
	if err := errors.Join(l.setLimit(bytes), l.moveBrokers(l.dir)); err != nil {
		return nil, errors.Join(err, l.release())
	}
	l.following.Go(func() { l.failure = l.followHeaps(ctx) })
	return l, nil
}

// create makes the cgroup below the benchmark's own, or beside it in version 2.
func (l *cacheLimit) create() error {
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return err
	}
	for _, layout := range cgroupLayouts {
		found := layout.own.FindSubmatch(groups)
		if found == nil {
			continue
		}
		l.cgroupLayout = layout
		l.former = filepath.Join(layout.root, string(found[1]))
		parent := l.former
		if !layout.isNested && parent != layout.root {
			parent = filepath.Dir(parent)
		}
		l.dir, err = os.MkdirTemp(parent, "holdfast-bench-")
		return err
	}
	return errors.New("/proc/self/cgroup names no memory controller")
}

func (l *cacheLimit) setLimit(bytes int64) error {
	return os.WriteFile(filepath.Join(l.dir, l.limit), strconv.AppendInt(nil, bytes, 10), 0o600)
}

func (l *cacheLimit) moveBrokers(cgroup string) (err error) {
	for _, p := range l.cluster.procs {
		err = errors.Join(err, os.WriteFile(filepath.Join(cgroup, "cgroup.procs"), []byte(strconv.Itoa(p.PID())), 0o600))
	}
	return err
}

var firstNumber = regexp.MustCompile(`(\d+)`)

// number returns what the pattern's group matches in a file of the cgroup.
func (l *cacheLimit) number(file string, pattern *regexp.Regexp) (int64, error) {
	text, err := os.ReadFile(filepath.Join(l.dir, file))
	if err != nil {
		return 0, err
	}
	found := pattern.FindSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("%s of %s has nothing like %s", file, l.dir, pattern)
	}
	return strconv.ParseInt(string(found[1]), 10, 64)
}

// followHeaps raises the limit by what the heaps have grown, until ctx ends.
func (l *cacheLimit) followHeaps(ctx context.Context) error {
	for largest := int64(0); ctx.Err() == nil; pause(ctx, 100*time.Millisecond) {
		heaps, err := l.number("memory.stat", l.anonymous)
		if err == nil && heaps > largest {
			largest = heaps
			err = l.setLimit(l.bytes + heaps)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkFilled returns an error unless the brokers use nine tenths of the size of the cache.
func (l *cacheLimit) checkFilled() error {
	used, err := l.number(l.used, firstNumber)
	if err == nil && used < l.bytes/10*9 {
		return fmt.Errorf("the writes have filled only %d of %d bytes of the memory limit: raise -records", used, l.bytes)
	}
	return err
}

// release moves the brokers back, and deletes the cgroup.
func (l *cacheLimit) release() error {
	l.stop()
	l.following.Wait()
	return errors.Join(l.failure, l.moveBrokers(l.former), os.Remove(l.dir))
}
