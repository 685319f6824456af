package vfs

import (
	"fmt"
	"os"
)

// Traffic is the bytes that a block device has read and written, for all programs.
type Traffic struct{ Read, Written int64 }

// Sum is both directions.
func (t Traffic) Sum() int64 { return t.Read + t.Written }

// Meter returns a function that reads the counters of the device below dir, without waiting for that device. They
// stay 0 where the system does not tell, as for NFS and ZFS. The function is for one goroutine.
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

// parseTraffic reads the line of Linux, whose third and seventh numbers count sectors of 512 bytes.
func parseTraffic(line string, otherwise Traffic) Traffic {
	var other, read, written int64
	if _, err := fmt.Sscan(line, &other, &other, &read, &other, &other, &other, &written); err != nil {
		return otherwise
	}
	return Traffic{Read: read * 512, Written: written * 512}
}
