package machine

import (
	"errors"
	"runtime"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestRelaxTimers_ReachesEveryThread(t *testing.T) {
	err := relaxTimers()
	if errors.Is(err, syscall.ENOTSUP) {
		t.Skip("a build with cgo cannot reach all threads")
	}
	if err != nil {
		t.Fatal(err)
	}
	const threads = 16 // more than exist already, so some threads are new
	var locked, all sync.WaitGroup
	locked.Add(threads)
	for range threads {
		all.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			if got, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || got != int(timerSlack) {
				t.Errorf("a thread has a slack of %d ns: %v", got, err)
			}
			locked.Done()
			locked.Wait()
		})
	}
	all.Wait()
}
