package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/procfs/blockdevice"
	"golang.org/x/sys/unix"

	"holdfast/tests/harness/rig"
)

// diskFigures are the metrics of the disk that the full report shows for every benchmark. Linux counts a flush that
// carries no data as a write request too.
var diskFigures = []figure{
	{"write requests/s", "diskWrites/s", "", nil},
	{"flushes/s", "diskFlushes/s", "", nil},
	{"MB/s", "diskMB/s", "", nil},
	{"bytes for each byte produced", "diskBytes/byte", "", nil},
}

// diskRate is the figure of the disk that the manual shows for every load.
var diskRate = figure{"disk writes, MB/s", "diskMB/s", "", nil}

// defaultFS is the file system of the manual's figures.
const defaultFS = "ext4"

// workDir creates the directory of all brokers, on the file system that the flag -fs selects. If their data is on
// simulated volumes, TMPDIR is enough for the rest.
func workDir(o options, hasVolumes bool) (dir string, remove func() error, err error) {
	if o.fs == "tmpdir" || hasVolumes {
		dir, err = os.MkdirTemp("", "holdfast-bench-")
		return dir, func() error { return os.RemoveAll(dir) }, err
	}
	fmt.Printf("preparing %d GiB of %s\n", o.fsGiB, o.fs)
	fs, err := rig.MountFileSystem(o.fs, o.fsGiB<<10)
	if err != nil {
		return "", nil, fmt.Errorf("-fs %s: %w", o.fs, err)
	}
	return fs.Path(), fs.Remove, nil
}

// measureDisk sets diskLimit to the best of three tries, in each of which three writers make large, durable writes.
func (f *field) measureDisk(ctx context.Context) error {
	const tries, writers, blocks, blockBytes = 3, 3, 32, 8 << 20
	for range tries {
		var all sync.WaitGroup
		var errs [writers]error
		var files [writers]string
		began := time.Now()
		for i := range writers {
			files[i] = filepath.Join(f.dir, fmt.Sprint("limit-", i))
			dd := exec.CommandContext(ctx, "dd", "if=/dev/zero", "of="+files[i], "oflag=direct", "conv=fdatasync",
				fmt.Sprint("bs=", blockBytes), fmt.Sprint("count=", blocks))
			all.Go(func() { errs[i] = dd.Run() })
		}
		all.Wait()
		f.diskLimit = max(f.diskLimit, writers*blocks*blockBytes/1e6/time.Since(began).Seconds())
		for i, file := range files {
			errs[i] = errors.Join(errs[i], os.Remove(file))
		}
		if err := errors.Join(errs[:]...); err != nil {
			return fmt.Errorf("measure the disk's limit with dd: %w", err)
		}
	}
	return nil
}

// disks lists block devices by their names in /proc/diskstats.
type disks []string

// findDisks sets the block devices that hold the brokers' data. If the data is on no block device, as on an overlay
// file system, the report says so.
func (f *field) findDisks() error {
	dirs := []string{f.dir}
	if f.volumes != nil {
		dirs = nil
		for _, v := range f.volumes {
			dirs = append(dirs, v.Path())
		}
	}
	all, err := diskStats()
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		var stat unix.Stat_t
		if err := unix.Stat(dir, &stat); err != nil {
			return fmt.Errorf("find the disk of %s: %w", dir, err)
		}
		i := slices.IndexFunc(all, func(d blockdevice.Diskstats) bool { return unix.Mkdev(d.MajorNumber, d.MinorNumber) == stat.Dev })
		if i < 0 {
			f.disks, f.notShown = nil, append(f.notShown, "writes to the disk: "+dir+" is on no block device; use -fs")
			return nil
		}
		f.disks = append(f.disks, all[i].DeviceName)
	}
	return nil
}

func diskStats() ([]blockdevice.Diskstats, error) {
	fs, err := blockdevice.NewDefaultFS()
	if err != nil {
		return nil, err
	}
	return fs.ProcDiskstats()
}

// diskWrites counts what block devices have completed.
type diskWrites struct{ requests, flushes, bytes float64 }

// sectorBytes is the unit of /proc/diskstats, whatever the sector size of a device is.
const sectorBytes = 512

// written returns the total of the disks since the machine started.
func (d disks) written() (w diskWrites, err error) {
	all, err := diskStats()
	for _, s := range all {
		if slices.Contains(d, s.DeviceName) {
			w.requests += float64(s.WriteIOs)
			w.flushes += float64(s.FlushRequestsCompleted)
			w.bytes += float64(s.WriteSectors) * sectorBytes
		}
	}
	return w, err
}

// during runs a measurement, and adds the disks' rates to its values. Rates that the measurement has taken itself
// are kept, because they exclude its preparation.
func (d disks) during(measure func() (measurement, error)) (measurement, error) {
	if len(d) == 0 {
		return measure()
	}
	before, err := d.written()
	if err != nil {
		return measurement{}, err
	}
	began := time.Now()
	m, err := measure()
	if _, has := m.values["diskMB/s"]; err != nil || has {
		return m, err
	}
	after, err := d.written()
	seconds := time.Since(began).Seconds()
	m.values["diskWrites/s"] = (after.requests - before.requests) / seconds
	m.values["diskFlushes/s"] = (after.flushes - before.flushes) / seconds
	m.values["diskMB/s"] = (after.bytes - before.bytes) / 1e6 / seconds
	return m, err
}

// syncData writes back the dirty pages that the previous system has left, so that they neither slow the next
// measurement nor count as its writes.
func (f *field) syncData() error {
	dir, err := os.Open(f.dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(dir.Fd())), dir.Close())
}

// diskTable writes the table of each system's writes to the disk.
func (r *report) diskTable(b *strings.Builder) {
	if len(r.f.disks) == 0 {
		return
	}
	fmt.Fprintf(b, "### Writes to the disk\n\nTotals of all brokers on %s (%s). "+
		"Pages that are still dirty when a load ends are not counted.\n",
		strings.Join(r.f.disks, ", "), r.o.fs)
	if r.f.diskLimit > 0 {
		fmt.Fprintf(b, "The disk alone writes %s MB/s.\n", plain(r.f.diskLimit))
	}
	r.figureTable(b, func(row) []figure { return diskFigures })
}
