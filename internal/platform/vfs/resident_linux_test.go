package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// Both residency checks must detect one missing page among many, and must not load pages into the page cache.
func TestResident_SeesWhatHasLeftThePageCache(t *testing.T) {
	const part = 4 << 20 // the page cache evicts only whole units
	f, err := OS{}.OpenFile(filepath.Join(t.TempDir(), "f"), Write|Create)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	_, err = f.WriteAt(make([]byte, 2*part), 0)
	if err = errors.Join(err, f.Sync()); err != nil {
		t.Fatal(err)
	}
	fd, pages := int(f.OS().Fd()), int64(part/os.Getpagesize())
	f.DropCache(part, part)
	if isResidentByMapping(fd, part, pages) && f.Cached(part) {
		t.Skip("this file system keeps its files in memory")
	}
	for range 2 {
		if f.Resident(1, part) || isResidentByMapping(fd, 0, pages+1) {
			t.Error("a page that was dropped counts as resident")
		}
	}
	if _, err := f.WriteAt(make([]byte, part), 0); err != nil { // dirty pages cannot be evicted
		t.Fatal(err)
	}
	if !f.Resident(1, part-1) || !isResidentByMapping(fd, 0, pages) {
		t.Error("what was just written is not resident")
	}
}
