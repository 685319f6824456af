//go:build linux

// Command blockdev is a disk in memory that is as slow as it is told to be. It mounts itself over a file with FUSE,
// and rig.Volume puts a loop device and an ext4 on that.
//
//	blockdev [-mib SIZE] [-populate] FILE
//
// A line "NANOSECONDS IOPS BYTES_PER_SECOND HANGS" on its input sets the speed; 0 is no limit, and HANGS is true or
// false. It answers each line with "REQUESTS BYTES", the counts so far, and ends with its input.
//
// It is a process of its own because a test that dies while it waits for its own disk could never be reaped. It has
// one thread and no FUSE library, because it shares the processors with what is measured: a request costs three or
// four system calls, and no goroutine or timer.
package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func main() {
	mib := flag.Int("mib", 1024, "size of the disk")
	populate := flag.Bool("populate", false, "take all memory now, and not while somebody measures")
	flag.Parse()
	if err := run(flag.Arg(0), *mib<<20, *populate); !errors.Is(err, io.EOF) {
		fmt.Fprintln(os.Stderr, "blockdev:", err)
		os.Exit(1)
	}
}

func run(name string, size int, populate bool) error {
	content, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE|unix.MAP_NORESERVE)
	if err != nil {
		return fmt.Errorf("map %d bytes: %w", size, err)
	}
	if populate {
		_ = unix.Madvise(content, unix.MADV_HUGEPAGE) // only faster
		for at := 0; at < size; at += os.Getpagesize() {
			content[at] = 0
		}
	}
	f, err := mount(name, content)
	if err != nil {
		return err
	}
	var q queue
	orders := bufio.NewReader(os.Stdin)
	ready := [2]unix.PollFd{{Fd: int32(f.fd), Events: unix.POLLIN}, {Fd: int32(unix.Stdin), Events: unix.POLLIN}}
	for err == nil {
		if t, ok := q.take(time.Now()); ok {
			err = f.finish(t)
			continue
		}
		poll(&ready, q.wait(time.Now()))
		switch {
		case ready[1].Revents != 0:
			err = obey(orders, &q)
		case ready[0].Revents != 0:
			err = f.receive(&q)
		}
	}
	return err
}

// poll hides its wait from Go's scheduler, whose monitor would wake up for each one. A signal only ends it early.
func poll(fds *[2]unix.PollFd, limit time.Duration) {
	fds[0].Revents, fds[1].Revents = 0, 0
	timeout := unix.NsecToTimespec(int64(limit))
	_, _, _ = unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(fds)), uintptr(len(fds)), uintptr(unsafe.Pointer(&timeout)), 0, 0, 0)
}

// obey takes one line. Its sender waits for the answer, so that no second line is buffered.
func obey(orders *bufio.Reader, q *queue) error {
	line, err := orders.ReadString('\n')
	if err != nil {
		return err
	}
	if _, err := fmt.Sscan(line, &q.latency, &q.iops, &q.bandwidth, &q.hangs); err != nil {
		return fmt.Errorf("%q is not NANOSECONDS IOPS BYTES_PER_SECOND HANGS", line)
	}
	_, err = fmt.Println(q.requests, q.bytes)
	return err
}
