package machine

import (
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// refuseCalls makes the system calls fail with EPERM in the test's goroutine.
func refuseCalls(t *testing.T, calls []uint32) {
	runtime.LockOSThread() // A thread that stays locked ends with its goroutine, and so does the filter.
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}}
	for _, call := range calls {
		filter = append(filter, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: call, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Skip("this system has no seccomp filters:", errno)
	}
}

func TestWarnHiddenPageCache_OnlyIfBothCallsFail(t *testing.T) {
	for name, c := range map[string]struct {
		refused  []uint32
		warnings int
	}{
		"none":      {},
		"cachestat": {refused: []uint32{unix.SYS_CACHESTAT}},
		"both":      {refused: []uint32{unix.SYS_CACHESTAT, unix.SYS_MINCORE}, warnings: 1},
	} {
		t.Run(name, func(t *testing.T) {
			refuseCalls(t, c.refused)
			var log strings.Builder
			warnHiddenPageCache(slog.New(slog.NewTextHandler(&log, nil)))
			if got := strings.Count(log.String(), "level=WARN"); got != c.warnings {
				t.Errorf("got %d warnings, want %d: %s", got, c.warnings, &log)
			}
		})
	}
}
