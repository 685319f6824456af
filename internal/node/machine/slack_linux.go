package machine

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may end a timed wait. Go's monitor thread sleeps for 20 µs again and again while
// system calls are under way: ten times for each batch of 16 KB. No acknowledgement waits for a timer.
const timerSlack = time.Millisecond

// relaxTimers gives every thread of the process that slack; new ones inherit it. A build with cgo cannot.
func relaxTimers() error {
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0); errno != 0 {
		return errno
	}
	return nil
}
