package vfs

import (
	"errors"
	"testing"
)

// TestCacheLife_EndsWithAPowerCut and not with a process.
func TestCacheLife_EndsWithAPowerCut(t *testing.T) {
	life := func(fsys FS) string {
		t.Helper()
		s, err := CacheLife(fsys, "/")
		if err != nil || s == "" {
			t.Fatal(s, err)
		}
		return s
	}
	m := NewMem(1)
	before := life(m)
	m = m.Kill()
	if got := life(m); got != before {
		t.Errorf("%q after kill -9, %q before", got, before)
	}
	if got := life(m.Crash(0)); got == before {
		t.Errorf("%q after a power cut, as before", got)
	}
	if _, err := CacheLife(struct{ FS }{m}, "/"); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("a file system that cannot tell: %v", err)
	}
}

// TestCacheLife_OfThisMachine is one for all directories of a file system, and of another one
// another.
func TestCacheLife_OfThisMachine(t *testing.T) {
	dir := t.TempDir()
	one, err := CacheLife(OS{}, dir)
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skipf("not known here: %v", err)
	}
	two, err2 := CacheLife(OS{}, t.TempDir())
	if err != nil || err2 != nil || one != two {
		t.Errorf("%q (%v) and %q (%v)", one, err, two, err2)
	}
	if other, err := CacheLife(OS{}, "/dev/shm"); err == nil && other == one {
		t.Errorf("%q below /dev/shm and below %s", other, dir)
	}
	t.Log(one)
}
