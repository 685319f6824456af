package serve

import "holdfast/internal/platform/vfs"

// flushingFS is the file system of a broker on macOS. There a write with O_SYNC, as the journal
// makes them, ends in the cache of the drive. Only a sync empties that.
type flushingFS struct{ vfs.OS }

// OpenFile implements vfs.FS.
func (f flushingFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	return openFlushing(f.OS, name, flag)
}

func openFlushing(fs vfs.FS, name string, flag vfs.Flag) (vfs.File, error) {
	file, err := fs.OpenFile(name, flag&^vfs.DataSync)
	if err != nil || flag&vfs.DataSync == 0 {
		return file, err
	}
	return flushingFile{file}, nil
}

// flushingFile syncs after each write.
type flushingFile struct{ vfs.File }

// WriteAt implements vfs.File.
func (f flushingFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(p, off)
	if err != nil {
		return n, err
	}
	return n, f.SyncData()
}
