package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// touchWord has this program use memory and end, instead of measuring.
const touchWord = "touch-memory"

// touchBytes is more than a measurement writes into the page cache, and touchSmall more than one with small batches does.
const (
	touchBytes = 8 << 30
	touchSmall = 2 << 30
)

// freedRest passes between freeing much memory and measuring latency: the host of a virtual
// machine takes the memory back, and everybody stands still meanwhile.
const freedRest = 20 * time.Second

// touchFirst has the host of a virtual machine give back the memory that the load will need:
// it takes what is free for a second or two, and gives it back page by page, at the cost of
// whoever writes there first. That can be more than a broker's own work, and would be counted
// as the work of the one whose turn it is.
func touchFirst(ctx context.Context, bytes int) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, self, touchWord, strconv.Itoa(min(bytes, touchBytes))).CombinedOutput(); err != nil {
		return fmt.Errorf("use memory before a load: %w: %s", err, out)
	}
	return nil
}

func touchMemory(size string) error {
	bytes, err := strconv.Atoi(size)
	if err != nil {
		return err
	}
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return err
	}
	each := min(bytes, int(uint64(info.Freeram)*uint64(info.Unit)/2)) / runtime.NumCPU()
	var all sync.WaitGroup
	errs := make([]error, runtime.NumCPU())
	for i := range errs {
		all.Go(func() {
			m, err := unix.Mmap(-1, 0, each, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
			if errs[i] = err; err != nil {
				return
			}
			_ = unix.Madvise(m, unix.MADV_HUGEPAGE) // faster, and not more than that
			for at := 0; at < len(m); at += 4096 {
				m[at] = 1
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
