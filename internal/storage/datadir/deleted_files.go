package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"holdfast/internal/platform/vfs"
)

// ErrReplaced means that the path of the open data directory leads to another directory now.
var ErrReplaced = errors.New("another directory has taken its place, as when a volume is mounted or unmounted there; " +
	"check the mounts, then start the broker again")

// CheckPath returns an error, and stops the directory, if its path no longer leads to the directory that was opened.
// The error is ErrReplaced if the path leads to another device or inode.
func (d *Dir) CheckPath() error {
	now, err := d.o.Env.FS.Stat(d.o.Dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = errors.New("the directory was deleted or moved")
	case err == nil && (now.Device != d.opened.Device || now.Inode != d.opened.Inode):
		err = ErrReplaced
	default:
		return nil
	}
	d.stop(err)
	return fmt.Errorf("data directory %s: %w", d.o.Dir, err)
}

// RestoreFiles returns the names of the directory's own files that were deleted, and creates them again. It leaves out
// the files that a start can do without. The journal cannot be restored, and the error then says what to do. Only one
// goroutine may call RestoreFiles, and not during Close.
func (d *Dir) RestoreFiles() (deleted []string, err error) {
	if d.Err() != nil {
		return nil, nil
	}
	restore := func(name string, write func() error) {
		if d.isDeleted(name) {
			deleted = append(deleted, path.Join(d.o.Dir, name))
			err = errors.Join(err, write())
		}
	}
	restore(identityName, d.storeIdentity)
	restore(lockName, d.lockAgain)
	restore(journalName, func() error { return errJournalDeleted })
	if vfs.WriteFailed(err) {
		d.stop(err)
	}
	return deleted, err
}

func (d *Dir) isDeleted(name string) bool {
	_, err := d.o.Env.FS.Stat(path.Join(d.o.Dir, name))
	return errors.Is(err, fs.ErrNotExist)
}

var errJournalDeleted = errors.New("after a crash this broker would not start without its journal; " +
	"restart it in order (SIGTERM), which creates a new one, and restart only one broker at a time")

// lockAgain creates and locks a new lock file after the old one was deleted. The lock on a deleted file would not keep a
// second process from opening the directory.
func (d *Dir) lockAgain() error {
	lock, err := d.o.Env.FS.Lock(path.Join(d.o.Dir, lockName))
	if err != nil {
		return err
	}
	_ = d.lock.Close() // The old file is deleted.
	d.lock = lock
	return nil
}
