package brokertest

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path"
	"slices"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
)

// Unpack extracts a .tar.gz file into DataDir, and advances the clock to an hour after its newest file was written.
func Unpack(t *testing.T, disk *vfs.Mem, archive string) {
	t.Helper()
	f, err := os.Open(archive)
	if errors.Is(err, os.ErrNotExist) { // The packages below tests/brokers share its testdata.
		f, err = os.Open(path.Join("..", archive))
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	plain, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	var made time.Time
	for files := tar.NewReader(plain); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			made = slices.MaxFunc([]time.Time{made, h.ModTime}, time.Time.Compare)
			err = unpackEntry(disk, h, files)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := vfs.SyncAll(disk, "/"); err != nil {
		t.Fatal(err)
	}
	<-time.After(time.Until(made.Add(time.Hour)))
}

func unpackEntry(disk *vfs.Mem, h *tar.Header, from io.Reader) error {
	name := path.Join(DataDir, h.Name)
	if h.Typeflag == tar.TypeDir {
		return disk.MkdirAll(name)
	}
	content, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	return vfs.WriteFile(disk, name, content)
}
