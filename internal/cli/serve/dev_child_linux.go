package serve

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// childOfDev makes a broker its own process group, so that Ctrl-C reaches it
// through dev only, and lets it end when dev is killed.
func childOfDev() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}

// resident is the memory of a process, in bytes; 0 where it is not known.
func resident(pid int) int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	fields := strings.Fields(string(text)) // size, resident, ... in pages
	if len(fields) < 2 {
		return 0
	}
	pages, err := strconv.ParseInt(fields[1], 10, 64)
	if err != nil {
		return 0
	}
	return pages * int64(os.Getpagesize())
}
