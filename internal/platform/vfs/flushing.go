package vfs

// Flushing is the FS that a broker uses on macOS. On macOS, an O_SYNC write, such as a journal write, reaches only
// the drive's cache, so Flushing follows each such write with a full sync.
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

// flushingFile is a File that syncs to stable storage after each write.
type flushingFile struct{ File }

// WriteAt implements File.
func (f flushingFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(p, off)
	if err != nil {
		return n, err
	}
	return n, f.SyncData()
}
