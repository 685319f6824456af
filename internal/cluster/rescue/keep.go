package rescue

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
)

// fileMax bounds one file of the metadata.
const fileMax = 1 << 30

// Kept is where the metadata of before a founding is, below a data directory. Nothing reads
// or deletes it.
func Kept(founding kafka.Founding) string {
	return path.Join(datadir.KeptName, "metadata."+founding.String())
}

// keep copies the metadata. The copy gets its name when it is whole.
func (d *Directory) keep(founding kafka.Founding) error {
	if err := d.copyMetadata(path.Join(d.o.Dir, Kept(founding))); err != nil {
		return fmt.Errorf("keep the metadata of before: nothing was changed: %w", err)
	}
	return nil
}

func (d *Directory) copyMetadata(to string) error {
	fsys, half := d.o.Env.FS, to+".tmp"
	if _, err := fsys.Stat(to); !errors.Is(err, fs.ErrNotExist) {
		return err // it is there
	}
	if err := fsys.RemoveAll(half); err != nil { // of a crash
		return err
	}
	for _, name := range quorum.MetadataDirectories() {
		if err := copyFiles(fsys, path.Join(d.o.Dir, name), path.Join(half, name)); err != nil {
			return errors.Join(err, fsys.RemoveAll(half)) // the disk may be full
		}
	}
	if err := fsys.SyncDir(half); err != nil {
		return err
	}
	if err := fsys.Rename(half, to); err != nil {
		return err
	}
	if err := fsys.SyncDir(path.Dir(to)); err != nil {
		return err
	}
	return fsys.SyncDir(d.o.Dir)
}

func copyFiles(fsys vfs.FS, from, to string) error {
	entries, err := fsys.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := fsys.MkdirAll(to); err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir || !quorum.IsMetadataFile(e.Name) {
			continue
		}
		b, err := vfs.ReadFile(fsys, path.Join(from, e.Name), fileMax)
		if err == nil {
			err = vfs.WriteFile(fsys, path.Join(to, e.Name), b)
		}
		if err != nil {
			return err
		}
	}
	return fsys.SyncDir(to)
}
