package vfs

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// deviceCounters is the file that has those of the device below dir; empty: there is none.
func deviceCounters(dir string) string {
	var s unix.Stat_t
	if unix.Stat(dir, &s) != nil || unix.Major(s.Dev) == 0 {
		return ""
	}
	return fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(s.Dev), unix.Minor(s.Dev))
}
