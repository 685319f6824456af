package serve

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
