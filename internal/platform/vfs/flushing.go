package vfs

// Flushing is the file system of a broker on macOS. There a write with O_SYNC, as the journal
// makes them, ends in the cache of the drive. Only a sync empties that.
type Flushing struct{ OS }

// OpenFile implements FS.
func (f Flushing) OpenFile(name string, flag Flag) (File, error) {
	return openFlushing(f.OS, name, flag)
}

func openFlushing(fs FS, name string, flag Flag) (File, error) {
	file, err := fs.OpenFile(name, flag&^DataSync)
	if err != nil || flag&DataSync == 0 {
		return file, err
	}
	return flushingFile{file}, nil
}

// flushingFile syncs after each write.
type flushingFile struct{ File }

// WriteAt implements File.
func (f flushingFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(p, off)
	if err != nil {
		return n, err
	}
	return n, f.SyncData()
}
