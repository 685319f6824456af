//go:build unix && !linux && !darwin

package vfs

import "golang.org/x/sys/unix"

// No release is built for these systems.
func syncData(fd int) error { return unix.Fsync(fd) }
