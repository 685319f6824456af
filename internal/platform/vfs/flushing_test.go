package vfs

import (
	"errors"
	"testing"
)

// A synchronous write must survive a power loss, even though the underlying file is not opened for synchronous
// writes.
func TestOpenFlushing(t *testing.T) {
	for seed := range uint64(20) {
		disk := NewMem(seed)
		f, err := openFlushing(disk, "/journal", Write|Create|DataSync)
		if err != nil {
			t.Fatal(err)
		}
		synced := disk.SyncDir("/")
		if _, err = f.WriteAt([]byte("record"), 0); errors.Join(synced, err) != nil {
			t.Fatal(synced, err)
		}
		if got, err := ReadFile(disk.Crash(seed), "/journal", 100); string(got) != "record" {
			t.Fatalf("seed %d: %q, %v", seed, got, err)
		}
	}
}
