package quorum

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/platform/vfs"
)

// snapshotEveryBytes is how much entries may hold, or snapshotEveryEntries how
// many there may be, before a snapshot is taken. A snapshot costs as much as it is
// large: with a large image it waits for as many bytes of entries.
const (
	snapshotEveryBytes   = 4 << 20
	snapshotEveryEntries = 10_000
	snapshotTicks        = 50 // after one that was prevented
)

// checkpoint is a snapshot of this member's own on its way to the disk. It is encoded and written beside the loop: with a million
// partitions that takes as long as the other voters wait for a heartbeat. There is one at a time, and nothing else touches the files
// of snapshots meanwhile.
type checkpoint struct {
	snapshot
	remember bool          // core.remember, which holds again if this one fails
	written  chan struct{} // closed: encoded and err belong to the loop
	encoded  []byte
	err      error
}

// errSnapshotSize: no start could read the snapshot.
var errSnapshotSize = errors.New("the metadata is larger than a snapshot may be: delete topics")

// isPrevented reports whether a snapshot has failed without harm. The entries stay, and it is tried again.
func isPrevented(err error) bool {
	return errors.Is(err, vfs.ErrNoSpace) || vfs.NoDescriptor(err) || errors.Is(err, errSnapshotSize)
}

func (c *core) maybeSnapshot() error {
	behind := uint64(c.image.Offset()) - c.store.snapIndex
	large := c.remember || c.store.bytes >= max(snapshotEveryBytes, len(c.store.snapBytes))
	if c.store.checkpoint != nil || behind == 0 || !large && behind < snapshotEveryEntries || c.ticks < c.snapshotAt {
		return nil
	}
	if c.beside == nil {
		return c.trySnapshot()
	}
	return c.beginSnapshot()
}

// trySnapshot is takeSnapshot, or nothing where that is prevented.
func (c *core) trySnapshot() error { return c.unlessPrevented(c.takeSnapshot()) }

func (c *core) unlessPrevented(err error) error {
	if isPrevented(err) {
		c.snapshotAt = c.ticks + snapshotTicks
		c.o.Log.Warn("cannot write a metadata snapshot; keeping the entries", "error", err)
		return nil
	}
	return err
}

// takeSnapshot makes the present image durable and lets go of what it covers.
func (c *core) takeSnapshot() error {
	if err := c.awaitSnapshot(); err != nil {
		return err
	}
	if err := c.beginSnapshot(); err != nil {
		return err
	}
	return c.awaitSnapshot()
}

// beginSnapshot begins to write the present image.
func (c *core) beginSnapshot() error {
	applied := uint64(c.image.Offset())
	term, err := c.store.Term(applied)
	if err != nil {
		return fmt.Errorf("snapshot at %d: %w", applied, err)
	}
	// The vote file never names an end below a snapshot of our own: that is how
	// remake tells one of another member.
	if err := c.store.saveWitness(); err != nil {
		return err
	}
	x := &checkpoint{snapshot: snapshot{index: applied, term: term, membership: c.store.membership, image: c.image}, remember: c.remember}
	x.membership.members = slices.Clone(x.membership.members)
	c.remember = false
	c.writeCheckpoint(x)
	return nil
}

func (c *core) writeCheckpoint(x *checkpoint) {
	x.written, c.store.checkpoint = make(chan struct{}), x
	fsys, dir, last := c.store.fsys, c.store.dir, len(c.store.snapBytes)
	write := func() {
		defer close(x.written)
		if x.encoded == nil {
			x.encoded = x.encodeInto(make([]byte, 0, last+last/8))
		}
		if len(x.encoded) > snapshotBytesMax {
			x.err = errSnapshotSize
			return
		}
		x.err = writeSnapshot(fsys, dir, x.snapshot, x.encoded)
	}
	if c.beside == nil {
		write()
		return
	}
	c.beside(write)
}

// snapshotWritten is closed when endSnapshot is due; nil while none is being written.
func (c *core) snapshotWritten() <-chan struct{} {
	if c.store.checkpoint == nil {
		return nil
	}
	return c.store.checkpoint.written
}

// endSnapshot lets go of what the written snapshot covers. One that lacks space may begin again with the reserve.
func (c *core) endSnapshot() error {
	x := c.store.checkpoint
	c.store.checkpoint = nil
	switch {
	case x.err == nil:
		return c.store.goOnFrom(x.snapshot, x.encoded)
	case c.store.makeRoom(x.err, len(x.encoded)):
		c.writeCheckpoint(x)
		return nil
	}
	c.remember = c.remember || x.remember
	return x.err
}

// awaitSnapshot ends the snapshot that is being written, if there is one.
func (c *core) awaitSnapshot() error {
	for c.store.checkpoint != nil {
		<-c.snapshotWritten()
		if err := c.endSnapshot(); err != nil {
			return err
		}
	}
	return nil
}

// closeSnapshot leaves nothing that still writes. A failed core does not let go of entries.
func (c *core) closeSnapshot(failed bool) error {
	if failed {
		if written := c.snapshotWritten(); written != nil {
			<-written
		}
		return nil
	}
	if err := c.unlessPrevented(c.awaitSnapshot()); err != nil {
		return err
	}
	if c.store.bytes < closingSnapshotBytes || uint64(c.image.Offset()) <= c.store.snapIndex {
		return nil
	}
	return c.trySnapshot()
}

// closingSnapshotBytes is how much a start would have to read of entries before a
// stop in order takes a snapshot.
const closingSnapshotBytes = 64 << 10
