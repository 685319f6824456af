package consoletest

import (
	"path/filepath"
	"sync"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/probe"
)

// Hang holds the probes of an idle broker's disk until the test ends. The broker notices that after five seconds.
func (c *Cluster) Hang(i int) {
	c.disks[i].held.Lock()
	c.t.Cleanup(c.disks[i].held.Unlock)
}

type disk struct {
	roomyFS
	held sync.Mutex
}

// OpenFile implements vfs.FS.
func (d *disk) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := d.roomyFS.OpenFile(name, flag)
	if err != nil || filepath.Base(name) != probe.FileName {
		return f, err
	}
	return probeFile{f, d}, nil
}

type probeFile struct {
	vfs.File
	disk *disk
}

// WriteAt implements vfs.File. It writes nothing, so that what other tests do to the machine's disk demotes nobody.
func (f probeFile) WriteAt(p []byte, _ int64) (int, error) {
	f.disk.held.Lock()
	defer f.disk.held.Unlock()
	return len(p), nil
}
