package diskstallsvc

import (
	"errors"

	"holdfast/internal/platform/vfs"
)

// FileName is the name of the file in a data directory to which the disk probe writes.
const FileName = "holdfast.probe"

// file is the probe file. The first write opens it, and the next write reopens it after a failure.
type file struct {
	fs    vfs.FS
	name  string
	block []byte
	open  vfs.File
}

func (f *file) write() (err error) {
	if f.open == nil {
		const flags = vfs.Write | vfs.Create | vfs.DataSync
		f.open, err = f.fs.OpenFile(f.name, flags|vfs.Direct)
		if errors.Is(err, vfs.ErrDirectUnsupported) {
			f.open, err = f.fs.OpenFile(f.name, flags)
		}
		if err != nil {
			f.open = nil
			return err
		}
	}
	f.block[0]++ // change the content, because some storage skips writes of zeroes or of unchanged blocks
	if _, err = f.open.WriteAt(f.block, 0); err != nil {
		f.close()
	}
	return err
}

func (f *file) close() {
	if f.open != nil {
		_ = f.open.Close() // the file holds no data, so the error does not matter
		f.open = nil
	}
}
