//go:build unix && !linux && !darwin

package vfs

import "golang.org/x/sys/unix"

// syncData calls fsync on Unix systems other than Linux and macOS. No release is built for these systems.
func syncData(fd int) error { return unix.Fsync(fd) }
