package vfs

import (
	"errors"
	"fmt"
)

// CacheLifer is what a file system offers when it can tell how long its page cache has
// kept everything.
type CacheLifer interface {
	CacheLife(dir string) (string, error)
}

// CacheLife names the time for which the page cache of the file system that dir is on has
// kept all that was written to it: as long as the name stays, nothing is gone but by a
// failed write, whoever died. Another boot or another mount has another name. It returns
// an error that is errors.ErrUnsupported where that cannot be told.
func CacheLife(fsys FS, dir string) (string, error) {
	if s, ok := fsys.(CacheLifer); ok {
		return s.CacheLife(dir)
	}
	return "", fmt.Errorf("life of the page cache below %s: %w", dir, errors.ErrUnsupported)
}

// CacheLife implements CacheLifer.
func (OS) CacheLife(dir string) (string, error) {
	life, err := cacheLife(dir)
	if err != nil {
		return "", fmt.Errorf("life of the page cache below %s: %w", dir, err)
	}
	return life, nil
}

// CacheLife implements CacheLifer. A crash makes another seed, Kill keeps it.
func (m *Mem) CacheLife(string) (string, error) { return fmt.Sprint(m.seed), nil }
