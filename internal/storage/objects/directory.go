package objects

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/permit"
)

// Directory is a Store in an existing directory. It never creates the root, because a missing root may be an
// unmounted volume. Its calls can block on the disk regardless of their context; wrap it in a Guard for timeouts.
type Directory struct {
	FS   vfs.FS
	Root string
	// DataDir is the broker's data directory, or empty if there is none. No archive may be created inside it.
	DataDir string
}

// Put implements Store. It checks for the archive's marker file before and after writing, because an object written
// under an unmounted mount point would not be in the backup.
func (d Directory) Put(ctx context.Context, name string, content []byte) error {
	top, rest, _ := strings.Cut(name, "/")
	proof := path.Join(top, Marker)
	if rest == Marker {
		proof = ""
	}
	if proof == "" && d.isInDataDir() {
		return Errorf(NoSettings, "%s lies in the data directory, and would be lost with it; choose a directory on another disk", d.Root)
	}
	if err := d.mayWrite(top, proof); err != nil {
		return err
	}
	if err := d.makeParents(name); err != nil {
		return d.failure("make the directory of", name, err)
	}
	if err := vfs.WritePrivateFile(progressFS{d.FS, ctx}, path.Join(d.Root, name), content); err != nil {
		// Remove the temporary file, because the store may be full and need the space. The file holds no valid
		// object, so a failure to remove it is ignored.
		_ = d.FS.Remove(path.Join(d.Root, name) + ".tmp")
		return d.failure("write", name, err)
	}
	return d.mayWrite(top, proof)
}

// isInDataDir reports whether the store's root lies inside the broker's data directory. It walks up through "..",
// so symbolic links are resolved.
func (d Directory) isInDataDir() bool {
	data, err := d.FS.Stat(d.DataDir)
	if d.DataDir == "" || err != nil {
		return false
	}
	for dir, n := d.Root, 0; n < 32 && data.Inode != 0; dir, n = dir+"/..", n+1 {
		if above, err := d.FS.Stat(dir); err == nil && above.Inode == data.Inode && above.Device == data.Device {
			return true
		}
	}
	return strings.HasPrefix(d.Root+"/", path.Clean(d.DataDir)+"/")
}

// SharesDisk is the warning that a Directory gives if it is on the same device as the broker's data directory.
const SharesDisk = "the store is on the disk of the data directory, and is lost with it; mount another disk there, or use S3"

// Warnings implements Warner.
func (d Directory) Warnings(context.Context, string) []string {
	data, err1 := d.FS.Stat(d.DataDir)
	root, err2 := d.FS.Stat(d.Root)
	if err1 != nil || err2 != nil || root.Device == 0 || root.Device != data.Device {
		return nil
	}
	return []string{SharesDisk}
}

// makeParents creates the parent directories of an object, and fsyncs them on every call. An existing directory may
// have been created by another Put that has not yet fsynced it.
func (d Directory) makeParents(name string) error {
	if err := d.FS.MkdirAll(path.Join(d.Root, path.Dir(name))); err != nil {
		return err
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if err := d.FS.SyncDir(path.Join(d.Root, path.Dir(dir))); err != nil {
			return err
		}
	}
	return nil
}

func (d Directory) mayWrite(top, proof string) error {
	err := d.isMounted(proof)
	if CauseOf(err) == NoStore && d.isMounted(path.Join(top, PointsDir)) == nil {
		return LostMarker(top, "is missing")
	}
	return err
}

// hasArchive returns an error if the archive `top` is not in the directory. This distinguishes a missing object
// from a missing mount.
func (d Directory) hasArchive(top string) error {
	err := d.isMounted(path.Join(top, Marker))
	if CauseOf(err) == NoStore && d.isMounted(path.Join(top, PointsDir)) == nil {
		return nil
	}
	return err
}

// isMounted returns an error if the path `proof` does not exist under the root. An empty `proof` checks the root
// itself.
func (d Directory) isMounted(proof string) error {
	_, err := d.FS.Stat(path.Join(d.Root, proof))
	switch {
	case err == nil:
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return d.failure("look at", proof, err)
	case proof == "":
		return Errorf(NoStore, "the directory %s does not exist", d.Root)
	}
	return Errorf(NoStore, "the directory %s does not have %s", d.Root, proof)
}

// Get implements Store. It reads from the disk rather than from pages that an earlier Put left in the page cache.
func (d Directory) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	f, err := d.FS.OpenFile(path.Join(d.Root, name), 0)
	if errors.Is(err, fs.ErrNotExist) {
		top, _, _ := strings.Cut(name, "/")
		if err := d.hasArchive(top); err != nil {
			return nil, err
		}
		_, _ = d.FS.ReadDir(path.Join(d.Root, path.Dir(name))) // NFS caches the absence of a file until its directory is read
		f, err = d.FS.OpenFile(path.Join(d.Root, name), 0)
	}
	if err != nil {
		return nil, d.failure("open", name, err)
	}
	content, err := readPart(progressFile{f, ctx}, from, most)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, d.failure("read", name, err)
	}
	return content, nil
}

func readPart(f vfs.File, from int64, most int) ([]byte, error) {
	size, err := f.Size()
	if err != nil || size <= from {
		return nil, err
	}
	content := make([]byte, min(int64(most), size-from))
	f.DropCache(from, int64(len(content)))
	return content, vfs.ReadFull(f, content, from)
}

// List implements Store.
func (d Directory) List(ctx context.Context, dir string) ([]Entry, error) {
	found, err := d.FS.ReadDir(path.Join(d.Root, dir))
	switch top, _, _ := strings.Cut(dir, "/"); {
	case errors.Is(err, fs.ErrNotExist) && dir == "":
		return nil, d.isMounted("")
	case errors.Is(err, fs.ErrNotExist):
		return nil, d.hasArchive(top)
	case err != nil:
		return nil, d.failure("list", dir, err)
	case len(found) > ListMax:
		return nil, Errorf(Failed, "%s has more than %d entries", path.Join(d.Root, dir), ListMax)
	}
	list := make([]Entry, 0, len(found))
	for _, e := range found {
		entry, isThere := Entry{Name: e.Name, IsDir: e.IsDir}, true
		if !e.IsDir {
			entry.Size, isThere = d.sizeOf(path.Join(dir, e.Name))
			ReportProgress(ctx)
		}
		if isThere {
			list = append(list, entry)
		}
	}
	return list, nil
}

// sizeOf returns the size of an object, or SizeUnknown, so that one unreadable file does not fail a whole listing.
// The result isThere is false if the file was deleted after it was listed.
func (d Directory) sizeOf(name string) (size int64, isThere bool) {
	info, err := d.FS.Stat(path.Join(d.Root, name))
	if err != nil {
		return SizeUnknown, !errors.Is(err, fs.ErrNotExist)
	}
	return info.Size, true
}

// Delete implements Store.
func (d Directory) Delete(ctx context.Context, allowed permit.Objects, name string) error {
	_, err := d.DeleteAll(ctx, allowed, []string{name})
	return err
}

// DeleteAll implements Store. The deletions are durable, so that a crash cannot bring back a restore point whose
// data chunks are gone.
func (d Directory) DeleteAll(ctx context.Context, allowed permit.Objects, names []string) (int, error) {
	return InBatches(allowed, names, func(batch []string) (gone int, first error) {
		byDir := map[string][]string{}
		for _, name := range batch {
			byDir[path.Dir(name)] = append(byDir[path.Dir(name)], name)
		}
		for _, dir := range slices.Sorted(maps.Keys(byDir)) {
			n, err := d.deleteIn(ctx, dir, byDir[dir])
			gone += n
			if StopsDeletions(err) {
				return gone, err
			}
			first = cmp.Or(first, err)
		}
		return gone, first
	})
}

// deleteIn deletes the named objects, which all lie in `dir`, and then fsyncs that directory once.
func (d Directory) deleteIn(ctx context.Context, dir string, names []string) (gone int, first error) {
	wasMissing := false
	for _, name := range names {
		if ctx.Err() != nil {
			return 0, Errorf(Hangs, "delete %s: the store has not answered in time", path.Join(d.Root, name))
		}
		err := d.FS.Remove(path.Join(d.Root, name))
		ReportProgress(ctx)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			first = cmp.Or(first, d.failure("delete", name, err))
			continue
		}
		gone, wasMissing = gone+1, wasMissing || err != nil
	}
	if top, _, _ := strings.Cut(dir, "/"); wasMissing {
		if err := d.hasArchive(top); err != nil {
			return 0, err
		}
	}
	if err := d.FS.SyncDir(path.Join(d.Root, dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, d.failure("sync", dir, err)
	}
	// Remove the partition and topic directories once the last object of a purged topic is gone. Removing a
	// directory that is not empty fails harmlessly.
	if strings.Count(dir, "/") > 1 && d.FS.Remove(path.Join(d.Root, dir)) == nil {
		_ = d.FS.Remove(path.Join(d.Root, path.Dir(dir)))
	}
	return gone, first
}

func (d Directory) failure(verb, name string, err error) error {
	cause := Failed
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		cause = Hangs
	case errors.Is(err, vfs.ErrNoSpace):
		cause = Full
	case errors.Is(err, fs.ErrPermission):
		cause = Denied
	case errors.Is(err, fs.ErrNotExist) && verb == "open":
		cause = Missing
	}
	if inner, is := errors.AsType[*fs.PathError](err); is {
		err = inner.Err
	}
	return Errorf(cause, "%s %s: %v", verb, path.Join(d.Root, name), err)
}
