package quorum

import (
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/platform/vfs"
)

// A metadata snapshot is taken when the log entries exceed snapshotEveryBytes or snapshotEveryEntries. A snapshot's
// cost grows with its size, so for a large image the byte threshold rises to the size of the last snapshot.
const (
	snapshotEveryBytes   = 4 << 20
	snapshotEveryEntries = 10_000
	snapshotRetryTicks   = 50 // snapshotRetryTicks is the delay before a failed snapshot is retried.
)

// checkpoint is a metadata snapshot that this member is writing to disk. It is encoded and written outside the Raft
// loop, because with a million partitions this takes as long as the other voters wait for a heartbeat. Only one
// checkpoint exists at a time, and nothing else touches the snapshot files meanwhile.
type checkpoint struct {
	snapshot
	// remember is true if a change of the quorum's members requires this snapshot. If the write fails,
	// core.remember is set again, so that the snapshot is retried.
	remember bool
	written  chan struct{} // written is closed when the write ends. From then on the Raft loop owns encoded and err.
	encoded  []byte
	err      error
}

// errSnapshotSize reports a snapshot that would be too large to load at the next start.
var errSnapshotSize = errors.New("the metadata is larger than a snapshot may be: delete topics")

// isRetriableSnapshot reports whether a snapshot failed harmlessly, for example for lack of disk space. The log
// entries are kept, and the snapshot is retried later.
func isRetriableSnapshot(err error) bool {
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

// trySnapshot takes a snapshot synchronously. After a harmless failure it schedules a retry and returns nil.
func (c *core) trySnapshot() error { return c.deferIfRetriable(c.takeSnapshot()) }

func (c *core) deferIfRetriable(err error) error {
	if isRetriableSnapshot(err) {
		c.snapshotAt = c.ticks + snapshotRetryTicks
		c.o.Log.Warn("cannot write a metadata snapshot; keeping the entries", "error", err)
		return nil
	}
	return err
}

// takeSnapshot writes the current image to disk and drops the log entries that the snapshot covers.
func (c *core) takeSnapshot() error {
	if err := c.awaitSnapshot(); err != nil {
		return err
	}
	if err := c.beginSnapshot(); err != nil {
		return err
	}
	return c.awaitSnapshot()
}

// beginSnapshot starts writing a snapshot of the current image.
func (c *core) beginSnapshot() error {
	applied := uint64(c.image.Offset())
	term, err := c.store.Term(applied)
	if err != nil {
		return fmt.Errorf("snapshot at %d: %w", applied, err)
	}
	// Save the vote file first, so that its log end is never below a locally written snapshot. storage.remake
	// relies on this to recognize a snapshot that came from another member.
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

// snapshotWritten returns a channel that is closed when the snapshot write has ended and endSnapshot must be
// called. It returns nil if no snapshot is being written.
func (c *core) snapshotWritten() <-chan struct{} {
	if c.store.checkpoint == nil {
		return nil
	}
	return c.store.checkpoint.written
}

// endSnapshot drops the log entries that the written snapshot covers. If the write ran out of disk space, it may
// restart the write using the reserved space.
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

// awaitSnapshot waits for the snapshot that is being written, if any, and completes it.
func (c *core) awaitSnapshot() error {
	for c.store.checkpoint != nil {
		<-c.snapshotWritten()
		if err := c.endSnapshot(); err != nil {
			return err
		}
	}
	return nil
}

// closeSnapshot waits for any snapshot write at shutdown, and takes a final snapshot if the log is large. If the
// core has failed, it only waits and drops no entries.
func (c *core) closeSnapshot(failed bool) error {
	if failed {
		if written := c.snapshotWritten(); written != nil {
			<-written
		}
		return nil
	}
	if err := c.deferIfRetriable(c.awaitSnapshot()); err != nil {
		return err
	}
	if c.store.bytes < closingSnapshotBytes || uint64(c.image.Offset()) <= c.store.snapIndex {
		return nil
	}
	return c.trySnapshot()
}

// closingSnapshotBytes is the size of the log entries from which a clean shutdown takes a snapshot, to speed up the
// next start.
const closingSnapshotBytes = 64 << 10
