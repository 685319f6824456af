package labcluster

import (
	"path"
	"time"

	"holdfast/internal/platform/vfs"
)

// Disk is the condition of a simulated disk.
type Disk string

// These are the conditions that a simulated disk can be in.
const (
	Healthy Disk = ""
	Slow    Disk = "slow"
	Hanging Disk = "hanging"
)

// SlowWrite is how long a synchronous write takes on a Slow disk.
const SlowWrite = 60 * Step

// These files are written with O_DSYNC, so every write to them includes an fsync.
const (
	journalName = "holdfast.journal"
	probeName   = "holdfast.probe"
)

// setDisk changes the condition of the machine's disk, and releases any writes that were hanging. Only writes to
// the journal and the probe file get a latency, because a broker's startup would otherwise wait for dozens of other
// fsyncs.
func (m *machine) setDisk(d Disk) {
	if m.diskChanged != nil && d == m.seen.Disk {
		return
	}
	if m.diskChanged != nil {
		close(m.diskChanged)
	}
	changed := make(chan struct{})
	m.seen.Disk, m.diskChanged = d, changed
	m.disk.SetLatency(m.time, func(op vfs.Op, name string, _ int) time.Duration {
		direct := op == vfs.OpWrite && (path.Base(name) == journalName || path.Base(name) == probeName)
		switch {
		case d == Hanging && (direct || op == vfs.OpSync || op == vfs.OpSyncDir):
			<-changed
		case d == Slow && direct:
			return SlowWrite
		case direct:
			return Step
		}
		return 0
	})
}
