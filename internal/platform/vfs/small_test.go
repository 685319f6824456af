package vfs_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/platform/vfs"
)

func TestReadSmall_IsReadFile(t *testing.T) {
	dir := t.TempDir()
	names := []string{dir, filepath.Join(dir, "absent")}
	for _, size := range []int{0, 1, 100, vfs.BlockSize - 1, vfs.BlockSize, vfs.BlockSize + 1} {
		name := filepath.Join(dir, fmt.Sprint(size))
		if err := os.WriteFile(name, bytes.Repeat([]byte("abc"), size)[:size], 0o600); err != nil {
			t.Fatal(err)
		}
		names = append(names, name)
	}
	for _, name := range names {
		for _, most := range []int64{99, 1 << 20} {
			got, err := vfs.ReadSmall(vfs.OS{}, name, most)
			want, wantErr := vfs.ReadFile(vfs.OS{}, name, most)
			if !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Errorf("%s, at most %d: %d bytes, %v; want %d, %v", name, most, len(got), err, len(want), wantErr)
			}
		}
	}
}
