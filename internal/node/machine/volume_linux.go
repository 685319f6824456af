package machine

import (
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// withoutVolume says why what is written to dir goes with the container or at a boot; empty: it does not, as
// far as the system tells.
func withoutVolume(dir string) string {
	var own unix.Statfs_t
	if unix.Statfs(dir, &own) != nil {
		return ""
	}
	inContainer := os.Getpid() == 1 || inImage(exists)
	return volumeMissing(uint32(own.Type), inContainer && deviceOf(dir) == deviceOf("/"))
}

// volumeMissing judges a directory by the kind of its file system, and by whether that is the
// container's own.
func volumeMissing(kind uint32, own bool) string {
	switch {
	case kind == unix.TMPFS_MAGIC, kind == unix.RAMFS_MAGIC:
		return "the data directory is in memory: a restart of the machine or the container loses all records; mount a volume there"
	case kind == unix.OVERLAYFS_SUPER_MAGIC && own:
		return "the data directory is in the container's own file system: removing the container deletes all records; mount a volume there"
	}
	return ""
}

// OnVolume reports whether dir is, or would be made, on another file system than the container's own.
func OnVolume(dir string) bool {
	own := "/"
	if strings.HasPrefix(dir, "/tmp/") { // containers that cannot write elsewhere mount one for it
		own = "/tmp"
	}
	return deviceOf(existingPart(dir)) != deviceOf(own)
}

// deviceOf is the file system that a path is on, 0 where the system does not tell.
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
