//go:build linux

package vfs_test

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
)

func TestWithheld_LeavesWhatDfCounts(t *testing.T) {
	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "df", "-Pk", dir).Output()
	if err != nil {
		t.Fatal(err)
	}
	fields := strings.Fields(strings.Split(string(out), "\n")[1])
	used, _ := strconv.ParseInt(fields[2], 10, 64)
	free, _ := strconv.ParseInt(fields[3], 10, 64)
	_, total, _ := vfs.OS{}.Space(dir)
	withheld, err := vfs.Withheld(vfs.OS{}, dir)
	if got, want := total-withheld, (used+free)<<10; err != nil || got < want-want/50 || got > want+want/50 {
		t.Errorf("%d bytes can be used (%v), and df says:\n%s", got, err, out)
	}
}
