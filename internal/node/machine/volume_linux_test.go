package machine

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestVolumeMissing: a container without a volume is told apart from one whose volume is on
// the disk of a host that is a container itself.
func TestVolumeMissing(t *testing.T) {
	for _, c := range []struct {
		kind uint32
		own  bool
		want string
	}{
		{unix.OVERLAYFS_SUPER_MAGIC, true, "removing the container deletes"},
		{unix.OVERLAYFS_SUPER_MAGIC, false, ""},
		{unix.EXT4_SUPER_MAGIC, false, ""},
		{unix.EXT4_SUPER_MAGIC, true, ""},
		{unix.TMPFS_MAGIC, false, "in memory"},
	} {
		if got := volumeMissing(c.kind, c.own); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%x, own %v: %q", c.kind, c.own, got)
		}
	}
}

// The test is not the first process of a container, and the path does not say what it leads to.
func TestWithoutVolume_FindsMemoryBehindAnyName(t *testing.T) {
	var shm unix.Statfs_t
	if err := unix.Statfs("/dev/shm", &shm); err != nil || shm.Type != unix.TMPFS_MAGIC {
		t.Skip("this machine has no tmpfs at /dev/shm")
	}
	link := t.TempDir() + "/volume"
	if err := unix.Symlink("/dev/shm", link); err != nil {
		t.Fatal(err)
	}
	if got := withoutVolume(existingPart(link + "/not/made/yet")); !strings.Contains(got, "in memory") {
		t.Errorf("%q", got)
	}
}
