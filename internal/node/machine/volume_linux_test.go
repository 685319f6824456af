package machine

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// A container without a volume must be distinguished from a container whose volume is on the disk of a host that is
// itself a container.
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

// A tmpfs must be detected even though the test is not a container's first process and the path is a symlink with
// an unrelated name.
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
