package vfs

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// TestOS_PrivateFilesAreTheOwners: a secret can be read by its owner only, and it can
// be told that another file can be read by others.
func TestOS_PrivateFilesAreTheOwners(t *testing.T) {
	dir := t.TempDir()
	for flag, shared := range map[Flag]bool{Private: false, 0: true} {
		name := filepath.Join(dir, map[bool]string{false: "secret", true: "other"}[shared])
		f, err := OS{}.OpenFile(name, Write|Create|Exclusive|flag)
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		if shared {
			if err := os.Chmod(name, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		info, err := OS{}.Stat(name)
		if err != nil || info.Shared != shared {
			t.Errorf("%s: %+v, %v", name, info, err)
		}
	}
}

// TestIsShared: a file of root may be read by a group of this process. Every other right of
// others makes it shared.
func TestIsShared(t *testing.T) {
	const root, group = 0, 2000
	for _, c := range []struct {
		mode         fs.FileMode
		owner, group uint32
		shared       bool
	}{
		{0o600, 65532, group, false},
		{0o400, root, 0, false},
		{0o440, root, group, false},
		{0o640, root, group, false},
		{0o440, root, 3000, true},
		{0o440, 65532, group, true}, // its owner may be anybody
		{0o460, root, group, true},
		{0o450, root, group, true},
		{0o444, root, group, true},
		{0o404, root, group, true},
	} {
		if got := isShared(c.mode, c.owner, c.group, []int{65532, group}); got != c.shared {
			t.Errorf("%04o of %d:%d: shared %v", c.mode, c.owner, c.group, got)
		}
	}
}
