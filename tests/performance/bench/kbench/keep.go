package main

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// keepStep is the number of bytes that are deleted or preallocated at once. It corresponds to a segment in a real
// broker.
const keepStep = 64 << 20

// retain simulates size-based retention until ctx ends. Every second, it frees the start of each file that holds
// more than `keep` bytes, and preallocates the same amount at the file's end. Freed ranges read as zeroes.
func (d *disk) retain(ctx context.Context, keep int64) {
	starts := make([]int64, len(d.files))
	for ctx.Err() == nil {
		wait(ctx, time.Second)
		d.trim(starts, keep)
	}
}

// trim runs one pass of size-based retention. starts[i] is the position below which file i has already been freed.
func (d *disk) trim(starts []int64, keep int64) {
	d.mu.Lock()
	sizes := slices.Clone(d.sizes)
	d.mu.Unlock()
	for i, f := range d.files {
		for ; sizes[i]-starts[i]-keepStep >= keep; starts[i] += keepStep {
			err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, starts[i], keepStep)
			if err == nil && d.reserved > 0 {
				err = unix.Fallocate(int(f.Fd()), 0, starts[i]+d.reserved, keepStep)
			}
			if err != nil {
				stop("delete old records of "+f.Name(), err)
			}
		}
	}
}
