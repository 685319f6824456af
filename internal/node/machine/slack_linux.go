package machine

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may end a timed wait. It reduces the wakeups of Go's monitor thread, which
// sleeps for 20 µs at a time while system calls are running, about ten times per 16 KB batch. Produce latency is
// not affected, because no acknowledgement waits for a timer.
const timerSlack = time.Millisecond

// relaxTimers sets timerSlack on every thread of the process, and new threads inherit the value. It fails in a
// build with cgo.
func relaxTimers() error {
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0); errno != 0 {
		return errno
	}
	return nil
}
