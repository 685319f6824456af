package brokertest

import (
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"holdfast/internal/platform/vfs"
)

// Hang simulates a stalled disk on an idle broker by blocking its disk probe writes until `repair` is called. The
// broker detects the stall after five seconds.
func (c *Loopback) Hang(i int) (repair func()) {
	c.disks[i].held.Lock()
	repair = sync.OnceFunc(c.disks[i].held.Unlock)
	c.T.Cleanup(repair)
	return repair
}

// Fill makes file creation below `dir` fail with "no space" on every broker, until `free` is called.
func (c *Loopback) Fill(dir string) (free func()) {
	set := func(full *string) {
		for i := range c.disks {
			c.disks[i].full.Store(full)
		}
	}
	set(&dir)
	return func() { set(nil) }
}

// ReportFull makes a broker's disk report that it has no free space. Writes to it still succeed.
func (c *Loopback) ReportFull(i int) { c.disks[i].reportsFull.Store(true) }

type disk struct {
	halfFullFS
	held        sync.Mutex
	full        atomic.Pointer[string]
	reportsFull atomic.Bool
}

// Space implements vfs.FS.
func (d *disk) Space(name string) (free, total int64, err error) {
	if free, total, err = d.halfFullFS.Space(name); d.reportsFull.Load() {
		free = 0
	}
	return free, total, err
}

// OpenFile implements vfs.FS.
func (d *disk) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	if full := d.full.Load(); full != nil && flag&vfs.Create != 0 && strings.HasPrefix(name, *full) {
		return nil, vfs.ErrNoSpace
	}
	f, err := d.halfFullFS.OpenFile(name, flag)
	if err != nil || filepath.Base(name) != "holdfast.probe" {
		return f, err
	}
	return probeFile{f, d}, nil
}

type probeFile struct {
	vfs.File
	disk *disk
}

// WriteAt implements vfs.File. It writes nothing, so that disk load from other tests cannot get a broker demoted as
// slow.
func (f probeFile) WriteAt(p []byte, _ int64) (int, error) {
	f.disk.held.Lock()
	defer f.disk.held.Unlock()
	return len(p), nil
}
