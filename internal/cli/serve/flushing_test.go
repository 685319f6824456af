package serve

import (
	"errors"
	"testing"

	"holdfast/internal/platform/vfs"
)

// TestOpenFlushing: a synchronous write survives a power cut, although the file below is not synchronous.
func TestOpenFlushing(t *testing.T) {
	for seed := range uint64(20) {
		disk := vfs.NewMem(seed)
		f, err := openFlushing(disk, "/journal", vfs.Write|vfs.Create|vfs.DataSync)
		if err != nil {
			t.Fatal(err)
		}
		synced := disk.SyncDir("/")
		if _, err = f.WriteAt([]byte("record"), 0); errors.Join(synced, err) != nil {
			t.Fatal(synced, err)
		}
		if got, err := vfs.ReadFile(disk.Crash(seed), "/journal", 100); string(got) != "record" {
			t.Fatalf("seed %d: %q, %v", seed, got, err)
		}
	}
}
