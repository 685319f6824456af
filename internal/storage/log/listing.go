package log

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
)

// listing is a file system with one directory that was listed, and does not change. It knows
// which files are not there without asking: most that recovery looks for are not.
type listing struct {
	vfs.FS
	dir     string
	entries []vfs.DirEntry // by name
}

func newListing(fsys vfs.FS, dir string) (*listing, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list log %s: %w", dir, err)
	}
	return &listing{FS: fsys, dir: dir, entries: entries}, nil
}

// lacks reports whether name, which is in the directory, was not listed.
func (x *listing) lacks(name string) bool {
	_, found := slices.BinarySearchFunc(x.entries, path.Base(name), func(e vfs.DirEntry, name string) int {
		return strings.Compare(e.Name, name)
	})
	return !found
}

// ReadDir implements vfs.FS.
func (x *listing) ReadDir(name string) ([]vfs.DirEntry, error) {
	if name == x.dir {
		return x.entries, nil
	}
	return x.FS.ReadDir(name)
}

// OpenFile implements vfs.FS, for files of the directory.
func (x *listing) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	if flag&vfs.Create == 0 && x.lacks(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return x.FS.OpenFile(name, flag)
}

// read is vfs.ReadFile.
func (x *listing) read(name string, maxBytes int64) ([]byte, error) {
	if x.lacks(name) {
		return vfs.ReadFile(x, name, maxBytes)
	}
	return vfs.ReadSmall(x.FS, name, maxBytes)
}
