package serve

import (
	"fmt"
	"os"
	"strings"
)

// resident is the memory of a process, in bytes; 0 where it is not known. Pages that several processes share, such as the
// 30 MB of the program itself, are divided among them (PSS), so that a sum counts them once.
func resident(pid int) int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if err != nil {
		return 0
	}
	var kibibytes int64
	_, rest, _ := strings.Cut(string(text), "\nPss:")
	if _, err := fmt.Sscan(rest, &kibibytes); err != nil {
		return 0
	}
	return kibibytes << 10
}
