package objects

import (
	"context"
	"errors"

	"holdfast/internal/platform/vfs"
)

// A Directory writes and reads objects in pieces of these sizes. One system call for a whole object would hide the
// progress of a slow mount.
const (
	writePiece = 1 << 20
	readPiece  = 256 << 10
)

// progressFS is a file system whose files report I/O progress to the Guard through `ctx`, and stop when `ctx` ends.
type progressFS struct {
	vfs.FS
	ctx context.Context
}

func (p progressFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := p.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	ReportProgress(p.ctx)
	return progressFile{f, p.ctx}, nil
}

type progressFile struct {
	vfs.File
	ctx context.Context
}

// WriteAt writes in pieces, and waits for each piece except the last to reach the disk. Otherwise the page cache
// would accept everything at once, and the fsync would take long without showing progress.
func (f progressFile) WriteAt(content []byte, at int64) (done int, _ error) {
	for ; len(content)-done > writePiece; done += writePiece {
		if _, err := f.File.WriteAt(content[done:done+writePiece], at+int64(done)); err != nil {
			return done, err
		}
		if err := f.Writeback(at+int64(done), writePiece); err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return done, err
		}
		if err := f.reportProgress(); err != nil {
			return done, err
		}
	}
	n, err := f.File.WriteAt(content[done:], at+int64(done))
	return done + n, err
}

func (f progressFile) ReadAt(content []byte, at int64) (done int, _ error) {
	for ; len(content)-done > readPiece; done += readPiece {
		if n, err := f.File.ReadAt(content[done:done+readPiece], at+int64(done)); err != nil {
			return done + n, err
		}
		if err := f.reportProgress(); err != nil {
			return done, err
		}
	}
	n, err := f.File.ReadAt(content[done:], at+int64(done))
	return done + n, err
}

func (f progressFile) reportProgress() error {
	ReportProgress(f.ctx)
	return f.ctx.Err()
}
