package vfs

import (
	"fmt"
	"os"
)

// Traffic holds the number of bytes that a block device has read and written for all processes.
type Traffic struct{ Read, Written int64 }

// Sum returns the total of bytes read and written.
func (t Traffic) Sum() int64 { return t.Read + t.Written }

// Meter returns a function that reads the I/O counters of the block device that holds `dir`, without blocking on
// the device. The counters stay 0 if the system does not provide them, as for NFS and ZFS. The function is not safe
// for concurrent use.
func Meter(fsys FS, dir string) func() Traffic {
	name := ""
	if _, direct := fsys.(OS); direct {
		name = deviceCounters(dir)
	}
	var last Traffic
	return func() Traffic {
		if name == "" {
			return last
		}
		if text, err := os.ReadFile(name); err == nil {
			last = parseTraffic(string(text), last)
		}
		return last
	}
}

// parseTraffic parses the stat line of a Linux block device, whose third and seventh fields count the 512-byte
// sectors read and written. It returns `otherwise` if the line does not parse.
func parseTraffic(line string, otherwise Traffic) Traffic {
	var other, read, written int64
	if _, err := fmt.Sscan(line, &other, &other, &read, &other, &other, &other, &written); err != nil {
		return otherwise
	}
	return Traffic{Read: read * 512, Written: written * 512}
}
