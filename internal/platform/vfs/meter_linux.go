package vfs

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// deviceCounters returns the path of the sysfs file with the I/O counters of the block device that holds `dir`, or
// "" if there is no such device.
func deviceCounters(dir string) string {
	var s unix.Stat_t
	if unix.Stat(dir, &s) != nil || unix.Major(s.Dev) == 0 {
		return ""
	}
	return fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(s.Dev), unix.Minor(s.Dev))
}
