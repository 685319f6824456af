package machine

import (
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// withoutVolume returns why data in dir would be lost at a reboot or with the container, or "" if the file system
// shows no such risk.
func withoutVolume(dir string) string {
	var own unix.Statfs_t
	if unix.Statfs(dir, &own) != nil {
		return ""
	}
	inContainer := os.Getpid() == 1 || inImage(exists)
	return volumeMissing(uint32(own.Type), inContainer && deviceOf(dir) == deviceOf("/"))
}

// volumeMissing returns a warning if a directory is in memory or in the container's overlay file system, and ""
// otherwise. The parameter `kind` is the file system type, and `own` is true for the container's root file system.
func volumeMissing(kind uint32, own bool) string {
	switch {
	case kind == unix.TMPFS_MAGIC, kind == unix.RAMFS_MAGIC:
		return "the data directory is in memory: a restart of the machine or the container loses all records; mount a volume there"
	case kind == unix.OVERLAYFS_SUPER_MAGIC && own:
		return "the data directory is in the container's own file system: removing the container deletes all records; mount a volume there"
	}
	return ""
}

// OnVolume reports whether dir is, or would be created, on a mounted volume instead of the container's own file
// system.
func OnVolume(dir string) bool {
	own := "/"
	if strings.HasPrefix(dir, "/tmp/") { // Containers with a read-only root mount a scratch file system at /tmp.
		own = "/tmp"
	}
	return deviceOf(existingPart(dir)) != deviceOf(own)
}

// deviceOf returns the device number of the file system that contains the path, or 0 if it is unknown.
func deviceOf(name string) uint64 {
	info, err := os.Stat(name)
	if err != nil {
		return 0
	}
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Dev
	}
	return 0
}
