package machine

import (
	"errors"
	"log/slog"
	"math"

	"golang.org/x/sys/unix"
)

// warnHiddenPageCache logs a warning if the process can make neither of the system calls behind vfs.File.Resident.
func warnHiddenPageCache(logger *slog.Logger) {
	// Where the calls are allowed, mincore accepts an empty range, and cachestat rejects the file descriptor.
	_, _, mincore := unix.Syscall(unix.SYS_MINCORE, 0, 0, 0)
	cachestat := unix.Cachestat(math.MaxUint32, &unix.CachestatRange{}, &unix.Cachestat_t{}, 0)
	if mincore == 0 || errors.Is(cachestat, unix.EBADF) {
		return
	}
	logger.Warn("the broker cannot ask which records are in the page cache, so it uses more CPU to verify recent records at every read; "+
		"allow the system calls mincore and cachestat in the service's SystemCallFilter or the container's seccomp profile",
		"mincore", mincore, "cachestat", cachestat)
}
