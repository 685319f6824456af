package probe

import (
	"errors"

	"holdfast/internal/platform/vfs"
)

// FileName is that of the probe in a data directory.
const FileName = "holdfast.probe"

// file is opened by its first write, and again after a failure.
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
	f.block[0]++ // some storage skips zeroes, and a block that it has already
	if _, err = f.open.WriteAt(f.block, 0); err != nil {
		f.close()
	}
	return err
}

func (f *file) close() {
	if f.open != nil {
		_ = f.open.Close() // it holds nothing
		f.open = nil
	}
}
