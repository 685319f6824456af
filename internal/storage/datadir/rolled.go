package datadir

import (
	"cmp"
	"slices"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/log"
)

// Rolled segments that are not yet fsynced may use a 64th of the process's open file limit, and fsynced segments
// may use as many again. With a limit of 1,024 that is 16 files each, out of at least 128 that the partitions leave
// free.
const (
	closedFilesPart = 64
	closedFilesMin  = 16
)

// rolledLogs tracks the logs that have a rolled segment whose file must stay open until the log's next checkpoint.
type rolledLogs struct {
	files *log.Files // nil if the process has no open file limit
	logs  changedLogs
	many  chan struct{} // has capacity 1, and signals that these logs cannot wait for the regular checkpoint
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

// seal checkpoints only the logs that have rolled segments, so that the files can be closed. It returns false if
// the checkpoint should be retried soon.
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
	return d.storePoints() == nil && batch(states).checkpoint(d, forEntries)
}

// Files returns the limiter for the open files of closed segments in this data directory.
func (d *Dir) Files() *log.Files { return d.rolled.files }
