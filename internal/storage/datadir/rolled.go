package datadir

import (
	"cmp"
	"slices"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/log"
)

// Closed segments may have a 64th of the files of the process open before their sync, and as many after
// it: 16 and 16 of 1,024, where 128 are left at least by the partitions.
const (
	closedFilesPart = 64
	closedFilesMin  = 16
)

// rolledLogs are the logs with a segment whose file stays open until their next checkpoint.
type rolledLogs struct {
	files *log.Files // nil: the process has no limit
	logs  changedLogs
	many  chan struct{} // capacity 1: they should not wait for the regular one
}

func newRolledLogs(fsys vfs.FS) *rolledLogs {
	r := &rolledLogs{many: make(chan struct{}, 1)}
	r.logs.of = make(map[*log.Log]struct{})
	if limit := vfs.OpenFiles(fsys); limit > 0 {
		r.files = log.NewFiles(max(limit/closedFilesPart, closedFilesMin), r.add)
	}
	return r
}

func (r *rolledLogs) add(l *log.Log, urgent bool) {
	r.logs.add(l)
	if urgent {
		clock.Signal(r.many)
	}
}

// seal checkpoints these logs and no others. It reports false when it should be tried again soon.
func (r *rolledLogs) seal(d *Dir) bool {
	var states []*logState
	logs := r.logs.take()
	d.mu.Lock()
	for l := range logs {
		if s := d.mu.logs[l]; s != nil {
			s.seen = s.newest
			states = append(states, s)
		}
	}
	d.mu.Unlock()
	if len(states) == 0 || d.Err() != nil {
		return true
	}
	slices.SortFunc(states, func(a, b *logState) int { return cmp.Compare(a.log.Dir(), b.log.Dir()) })
	return d.storePoints() == nil && batch(states).checkpoint(d)
}

// Files is the bound on open files of closed segments.
func (d *Dir) Files() *log.Files { return d.rolled.files }
