package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

// disk is one file per partition, and how these are made durable.
type disk struct {
	mode     string
	files    []*os.File
	mu       sync.Mutex    // one order for all appends; it guards what follows
	written  int64         // number of the last append
	dirty    []bool        // files that were written since they were last synced
	sizes    []int64       // of what was appended to each file
	reserved int64         // for each file at the start
	journal  *journal      // nil without one
	due      chan struct{} // somebody waits for a sync
}

// Each file has so much room reserved, or less when there are many.
const (
	reservedEach = 1 << 30
	reservedAll  = 8 << 30
)

func newDisk(o brokerOptions) (*disk, error) {
	if err := errors.Join(os.RemoveAll(o.dir), os.MkdirAll(o.dir, 0o755)); err != nil {
		return nil, err
	}
	d := &disk{mode: o.mode, dirty: make([]bool, o.partitions), due: make(chan struct{}, 1)}
	d.sizes = make([]int64, o.partitions)
	if o.mode != modeFile {
		d.reserved = int64(min(reservedEach, reservedAll/o.partitions))
	}
	for i := range o.partitions {
		f, err := os.Create(filepath.Join(o.dir, fmt.Sprintf("%d.log", i)))
		if err != nil {
			return nil, err
		}
		if d.reserved > 0 {
			if err := unix.Fallocate(int(f.Fd()), 0, 0, d.reserved); err != nil {
				return nil, fmt.Errorf("reserve room in %s: %w", f.Name(), err)
			}
		}
		d.files = append(d.files, f)
	}
	if o.mode != modeJournal {
		return d, nil
	}
	var err error
	d.journal, err = newJournal(o.dir)
	return d, err
}

// wrote takes down an append that is in its file. The caller holds mu.
func (d *disk) wrote(seq int64, partition int, batch []byte) {
	d.written = seq
	d.sizes[partition] += int64(len(batch))
	if d.mode == modeFile {
		return
	}
	d.dirty[partition] = true
	if d.journal != nil {
		d.journal.add(seq, partition, batch)
	}
	select {
	case d.due <- struct{}{}:
	default: // the next round has it
	}
}

// sync makes appends durable, round after round, and tells up to which one.
func (d *disk) sync(done func(seq int64)) {
	for range d.due {
		d.mu.Lock()
		seq := d.written
		if d.journal == nil {
			files := d.takeDirty()
			d.mu.Unlock()
			syncAll(files)
		} else {
			round := d.journal.take()
			d.mu.Unlock()
			d.journal.commit(round, func() []*os.File {
				d.mu.Lock()
				defer d.mu.Unlock()
				return d.takeDirty()
			})
		}
		done(seq)
	}
}

// takeDirty returns the files to be synced. The caller holds mu.
func (d *disk) takeDirty() (files []*os.File) {
	for i, dirty := range d.dirty {
		if dirty {
			files = append(files, d.files[i])
			d.dirty[i] = false
		}
	}
	return files
}

// syncAll syncs files side by side.
func syncAll(files []*os.File) {
	var all sync.WaitGroup
	for _, f := range files {
		if len(files) == 1 {
			syncOne(f)
			return
		}
		all.Go(func() { syncOne(f) })
	}
	all.Wait()
}

func syncOne(f *os.File) {
	if err := unix.Fdatasync(int(f.Fd())); err != nil {
		stop("sync "+f.Name(), err)
	}
}
