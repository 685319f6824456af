package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"holdfast/internal/platform/vfs"
)

// Held is a data directory that no broker has, and that none can open meanwhile. It is for
// what changes whose directory it is.
type Held struct {
	fsys     vfs.FS
	dir      string
	lock     io.Closer
	identity Identity
}

// Hold locks a directory and reads its identity. The caller closes it.
func Hold(fsys vfs.FS, dir string) (*Held, error) {
	name := path.Join(dir, identityName)
	if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return nil, &IdentityError{Dir: dir, Cause: fmt.Sprintf("has no %s: it is not the data directory of a broker", identityName)}
	}
	lock, err := fsys.Lock(path.Join(dir, lockName))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("data directory %s is in use by a broker: stop it first: %w", dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	h := &Held{fsys: fsys, dir: dir, lock: lock}
	b, err := vfs.ReadFile(fsys, name, identityMax)
	if err == nil {
		h.identity, err = decodeIdentity(b)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("data directory %s: %s: %w", dir, identityName, err), lock.Close())
	}
	return h, nil
}

// Identity is what the directory says.
func (h *Held) Identity() Identity { return h.identity }

// Store makes id durable as the directory's identity.
func (h *Held) Store(id Identity) error {
	if err := vfs.WriteFile(h.fsys, path.Join(h.dir, identityName), id.encode()); err != nil {
		return fmt.Errorf("write %s: %w", path.Join(h.dir, identityName), err)
	}
	h.identity = id
	return nil
}

// Close lets brokers have the directory again.
func (h *Held) Close() error { return h.lock.Close() }
