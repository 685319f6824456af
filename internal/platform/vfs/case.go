package vfs

import (
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// IgnoresCase reports whether names in dir that differ only in case are one name, as
// on most disks of macOS. name is an entry of dir that has lower-case letters.
func IgnoresCase(fsys FS, dir, name string) (bool, error) {
	other := strings.ToUpper(name)
	if _, err := fsys.Stat(path.Join(dir, other)); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return false, err
	}
	return !slices.ContainsFunc(entries, func(e DirEntry) bool { return e.Name == other }), nil
}

// CaseBlind is a file system that keeps the case of names and ignores it when it looks
// for them. For tests.
type CaseBlind struct{ FS }

// real is the name under which the file is there; what is missing keeps its name.
func (c CaseBlind) real(name string) string {
	dir, base := path.Split(path.Clean(name))
	if base == "" || base == "." {
		return name
	}
	if dir != "" {
		dir = c.real(path.Clean(dir))
	}
	entries, err := c.FS.ReadDir(path.Clean(dir))
	if err != nil {
		return path.Join(dir, base)
	}
	for _, e := range entries {
		if strings.EqualFold(e.Name, base) {
			return path.Join(dir, e.Name)
		}
	}
	return path.Join(dir, base)
}

// OpenFile implements FS.
func (c CaseBlind) OpenFile(name string, flag Flag) (File, error) {
	return c.FS.OpenFile(c.real(name), flag)
}

// Remove implements FS.
func (c CaseBlind) Remove(name string) error { return c.FS.Remove(c.real(name)) }

// RemoveAll implements FS.
func (c CaseBlind) RemoveAll(name string) error { return c.FS.RemoveAll(c.real(name)) }

// Rename implements FS.
func (c CaseBlind) Rename(oldName, newName string) error {
	return c.FS.Rename(c.real(oldName), c.real(newName))
}

// MkdirAll implements FS.
func (c CaseBlind) MkdirAll(name string) error { return c.FS.MkdirAll(c.real(name)) }

// ReadDir implements FS.
func (c CaseBlind) ReadDir(name string) ([]DirEntry, error) { return c.FS.ReadDir(c.real(name)) }

// Stat implements FS.
func (c CaseBlind) Stat(name string) (Info, error) { return c.FS.Stat(c.real(name)) }

// SyncDir implements FS.
func (c CaseBlind) SyncDir(name string) error { return c.FS.SyncDir(c.real(name)) }

// Lock implements FS.
func (c CaseBlind) Lock(name string) (io.Closer, error) { return c.FS.Lock(c.real(name)) }

// Space implements FS.
func (c CaseBlind) Space(name string) (free, total int64, err error) {
	return c.FS.Space(c.real(name))
}
