package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

// TestBlockSize: on shared folders of Docker Desktop the size that suits a transfer is 256
// times the unit in which blocks are counted.
func TestBlockSize(t *testing.T) {
	if got := blockSize(&unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096}); got != 4096 {
		t.Errorf("%d bytes a block", got)
	}
	if got := blockSize(&unix.Statfs_t{Bsize: 4096}); got != 4096 {
		t.Errorf("%d bytes a block where the system does not say", got)
	}
}
