package datadir

import (
	"errors"
	"math"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
)

// ErrTooManyLogs: with another log open there would be no file left for clients.
var ErrTooManyLogs = errors.New("the number of open partitions has reached the limit of open files")

// room is how many more logs may be opened besides those that are being opened. Each has
// the file open that it writes to. there: of those that exist, which may be more.
func (d *Dir) room(there bool) int {
	files := vfs.OpenFiles(d.o.Env.FS)
	most := config.LogsMax(files)
	if most == 0 {
		return math.MaxInt
	}
	if there {
		most = config.LogsKept(files)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return most - len(d.mu.logs) - int(d.opening.Load())
}

// Logs is how many logs are open.
func (d *Dir) Logs() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.mu.logs)
}

// HasRoom reports whether another log may be opened.
func (d *Dir) HasRoom() bool { return d.room(true) > 0 }
