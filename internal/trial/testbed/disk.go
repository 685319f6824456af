package testbed

import (
	"path"
	"time"

	"holdfast/internal/platform/vfs"
)

// Disk is how a machine's disk answers.
type Disk string

// The conditions of a disk.
const (
	Sound   Disk = ""
	Slow    Disk = "slow"
	Hanging Disk = "hanging"
)

// SlowWrite is how long a Slow disk takes.
const SlowWrite = 60 * Step

// These files are written with O_DSYNC, so each write to them is a sync.
const (
	journalName = "holdfast.journal"
	probeName   = "holdfast.probe"
)

// setDisk lets go of the writes that hang, if the disk no longer does. Only the journal and the probe take time: a start
// would wait for dozens of other syncs.
func (m *machine) setDisk(d Disk) {
	if m.answers != nil && d == m.seen.Disk {
		return
	}
	if m.answers != nil {
		close(m.answers)
	}
	answers := make(chan struct{})
	m.seen.Disk, m.answers = d, answers
	m.disk.SetLatency(m.time, func(op vfs.Op, name string, _ int) time.Duration {
		direct := op == vfs.OpWrite && (path.Base(name) == journalName || path.Base(name) == probeName)
		switch {
		case d == Hanging && (direct || op == vfs.OpSync || op == vfs.OpSyncDir):
			<-answers
		case d == Slow && direct:
			return SlowWrite
		case direct:
			return Step
		}
		return 0
	})
}
