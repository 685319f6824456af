package log

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
)

// listing wraps a file system with a cached listing of one directory, which must not change. The listing answers
// for missing files without a system call, which helps because most files that recovery looks for do not exist.
type listing struct {
	vfs.FS
	dir     string
	entries []vfs.DirEntry // sorted by name
}

func newListing(fsys vfs.FS, dir string) (*listing, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list log %s: %w", dir, err)
	}
	return &listing{FS: fsys, dir: dir, entries: entries}, nil
}

// lacks reports whether the file `name`, a path inside the directory, is absent from the listing.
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

// OpenFile implements vfs.FS. The name must refer to a file in the listed directory.
func (x *listing) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	if flag&vfs.Create == 0 && x.lacks(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return x.FS.OpenFile(name, flag)
}

// read reads a whole file like vfs.ReadFile, without a system call if the listing shows that the file is missing.
func (x *listing) read(name string, maxBytes int64) ([]byte, error) {
	if x.lacks(name) {
		return vfs.ReadFile(x, name, maxBytes)
	}
	return vfs.ReadSmall(x.FS, name, maxBytes)
}
