package repair

import (
	"errors"
	"io/fs"
	"maps"
	"slices"

	"holdfast/internal/platform/vfs"
)

// deniedMax bounds the list of files that the broker may not read.
const deniedMax = 100

// noteDenied remembers the file of a read that failed for lack of permission, as after a restore that root has run.
func (b *Repairer) noteDenied(err error) {
	failure, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(failure, fs.ErrPermission) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.mu.denied) < deniedMax {
		b.mu.denied[failure.Path] = true
	}
}

// Denied returns the sorted names of the files that a reader or the scrub could not open for lack of permission.
func (b *Repairer) Denied() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.mu.denied))
}

// recheckDenied forgets the files that can be opened again, or no longer exist.
func (b *Repairer) recheckDenied() {
	for _, name := range b.Denied() {
		f, err := b.o.Env.FS.OpenFile(name, vfs.Flag(0))
		if err == nil {
			_ = f.Close() // The file was only opened for reading.
		} else if !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		b.mu.Lock()
		delete(b.mu.denied, name)
		b.mu.Unlock()
	}
}
