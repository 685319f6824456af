package main

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// keepStep is how much is deleted or reserved at once, like a segment of another broker.
const keepStep = 64 << 20

// retain deletes, every second, the beginning of each file that has more than keep bytes, and
// reserves as much room at its end. What is deleted reads as zeroes.
func (d *disk) retain(ctx context.Context, keep int64) {
	starts := make([]int64, len(d.files))
	for ctx.Err() == nil {
		wait(ctx, time.Second)
		d.trim(starts, keep)
	}
}

// trim does that once. starts are the positions below which the files are empty.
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
