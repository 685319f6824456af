package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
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
		regexp.MustCompile(`(?m)^\d+:memory:(.*)$`), regexp.MustCompile(`(?m)^total_rss (\d+)$`), true},
	{"/sys/fs/cgroup", "memory.max", "memory.current",
		regexp.MustCompile(`(?m)^0::(.*)$`), regexp.MustCompile(`(?m)^anon (\d+)$`), false},
}

// recycledBytes is the size of the page cache in which loads are measured. The cache is full, so each new page replaces
// an old one, as on a server that has been running. On a virtual machine, the first use of a free page can cost more than
// a broker's own work. A smaller cache would fill with Kafka's dirty pages before Linux begins to write them back.
const recycledBytes = 3 << 30

// cacheLimit is a memory cgroup that gives running processes, and those that they start, a page cache of a fixed size. The
// memory that they had before stays charged to their former cgroup, and the limit grows with their heaps, so every system
// gets the same cache.
type cacheLimit struct {
	cgroupLayout
	dir, former string
	bytes       int64
	filler      *os.File // sparse and deleted; reading it fills the cache with clean pages
	fillerAt    int64    // no page is read twice, or Linux would keep it longer than the brokers' pages

	stop      context.CancelFunc
	following sync.WaitGroup
	failure   error // of followHeaps
}

// limitCache moves the processes into a new cgroup. The caller must call release.
func limitCache(ctx context.Context, bytes int64, pids ...int) (*cacheLimit, error) {
	l := &cacheLimit{bytes: bytes}
	if err := l.create(); err != nil {
		return nil, fmt.Errorf("create a memory cgroup, which needs root: %w", err)
	}
	ctx, l.stop = context.WithCancel(ctx)
	err := l.setLimit(bytes)
	for _, pid := range pids {
		err = errors.Join(err, moveProcess(strconv.Itoa(pid), l.dir))
	}
	if err != nil {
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

// moveProcess moves a process into a cgroup, unless the process has ended.
func moveProcess(pid, cgroup string) error {
	if err := os.WriteFile(filepath.Join(cgroup, "cgroup.procs"), []byte(pid), 0o600); !errors.Is(err, syscall.ESRCH) {
		return err
	}
	return nil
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

// fill takes up the free part of the cache. The benchmark's own process must be in the cgroup. A nil limit does nothing.
func (l *cacheLimit) fill(ctx context.Context) (err error) {
	if l == nil {
		return nil
	}
	if l.filler == nil {
		if l.filler, err = os.CreateTemp("", "holdfast-bench-filler-"); err != nil {
			return err
		}
		if err := os.Remove(l.filler.Name()); err != nil {
			return err
		}
	}
	// Memory may become free meanwhile, while the files of the previous load are deleted.
	return await(ctx, func(context.Context) error { return errors.Join(l.readFiller(), l.checkFilled()) })
}

// readFiller reads as many bytes as the cgroup has free. It uses all processors, because the first use of a page takes
// so long on a virtual machine that this is most of the time between two loads.
func (l *cacheLimit) readFiller() error {
	limit, errLimit := l.number(l.limit, firstNumber)
	used, errUsed := l.number(l.used, firstNumber)
	free := max(limit-used, 0)
	if err := errors.Join(errLimit, errUsed, l.filler.Truncate(l.fillerAt+free)); err != nil {
		return err
	}
	var readers sync.WaitGroup
	errs := make([]error, runtime.NumCPU())
	for i := range errs {
		part := io.NewSectionReader(l.filler, l.fillerAt, free/int64(len(errs)))
		l.fillerAt += part.Size()
		readers.Go(func() { _, errs[i] = io.Copy(io.Discard, part) })
	}
	readers.Wait()
	return errors.Join(errs...)
}

// checkFilled returns an error unless nine tenths of the size of the cache are in use.
func (l *cacheLimit) checkFilled() error {
	used, err := l.number(l.used, firstNumber)
	if err == nil && used < l.bytes/10*9 {
		return fmt.Errorf("only %d of %d bytes of the page cache are filled: set TMPDIR to a disk, or raise -records", used, l.bytes)
	}
	return err
}

// release moves all processes back, and deletes the cgroup.
func (l *cacheLimit) release() error {
	l.stop()
	l.following.Wait()
	pids, err := os.ReadFile(filepath.Join(l.dir, "cgroup.procs"))
	for pid := range strings.FieldsSeq(string(pids)) {
		err = errors.Join(err, moveProcess(pid, l.former))
	}
	if l.filler != nil {
		err = errors.Join(err, l.filler.Close())
	}
	return errors.Join(l.failure, err, os.Remove(l.dir))
}
