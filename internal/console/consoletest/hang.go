package consoletest

import (
	"path/filepath"
	"sync"

	"holdfast/internal/platform/vfs"
)

// Hang holds the probes of an idle broker's disk until it is repaired. The broker notices that after five seconds.
func (c *Cluster) Hang(i int) (repair func()) {
	c.disks[i].held.Lock()
	repair = sync.OnceFunc(c.disks[i].held.Unlock)
	c.t.Cleanup(repair)
	return repair
}

type disk struct {
	roomyFS
	held sync.Mutex
}

// OpenFile implements vfs.FS.
func (d *disk) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := d.roomyFS.OpenFile(name, flag)
	if err != nil || filepath.Base(name) != "holdfast.probe" {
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
