package objects

import (
	"context"
	"errors"

	"holdfast/internal/platform/vfs"
)

// A directory moves so many bytes at once. One system call for a whole chunk would hide a slow mount's progress.
const (
	writePiece = 1 << 20
	readPiece  = 256 << 10
)

// inPieces is a file system whose files tell the progress of the call of a context, and stop when that ends.
type inPieces struct {
	vfs.FS
	ctx context.Context
}

func (p inPieces) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := p.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	Moved(p.ctx)
	return fileInPieces{f, p.ctx}, nil
}

type fileInPieces struct {
	vfs.File
	ctx context.Context
}

// WriteAt waits for each piece but the last. The page cache would take them all at once, and leave the time to the sync.
func (f fileInPieces) WriteAt(content []byte, at int64) (done int, _ error) {
	for ; len(content)-done > writePiece; done += writePiece {
		if _, err := f.File.WriteAt(content[done:done+writePiece], at+int64(done)); err != nil {
			return done, err
		}
		if err := f.Writeback(at+int64(done), writePiece); err != nil && !errors.Is(err, errors.ErrUnsupported) {
			return done, err
		}
		if err := f.moved(); err != nil {
			return done, err
		}
	}
	n, err := f.File.WriteAt(content[done:], at+int64(done))
	return done + n, err
}

func (f fileInPieces) ReadAt(content []byte, at int64) (done int, _ error) {
	for ; len(content)-done > readPiece; done += readPiece {
		if n, err := f.File.ReadAt(content[done:done+readPiece], at+int64(done)); err != nil {
			return done + n, err
		}
		if err := f.moved(); err != nil {
			return done, err
		}
	}
	n, err := f.File.ReadAt(content[done:], at+int64(done))
	return done + n, err
}

func (f fileInPieces) moved() error {
	Moved(f.ctx)
	return f.ctx.Err()
}
