package consoletest

import (
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"holdfast/internal/platform/vfs"
)

// Hang holds the probes of an idle broker's disk until it is repaired. The broker notices that after five seconds.
func (c *Cluster) Hang(i int) (repair func()) {
	c.disks[i].held.Lock()
	repair = sync.OnceFunc(c.disks[i].held.Unlock)
	c.t.Cleanup(repair)
	return repair
}

// Fill has every broker find no room for a new file below a directory, until that is freed.
func (c *Cluster) Fill(dir string) (free func()) {
	set := func(full *string) {
		for i := range c.disks {
			c.disks[i].full.Store(full)
		}
	}
	set(&dir)
	return func() { set(nil) }
}

type disk struct {
	roomyFS
	held sync.Mutex
	full atomic.Pointer[string]
}

// OpenFile implements vfs.FS.
func (d *disk) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	if full := d.full.Load(); full != nil && flag&vfs.Create != 0 && strings.HasPrefix(name, *full) {
		return nil, vfs.ErrNoSpace
	}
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
