package node

import (
	"errors"
	"fmt"

	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/datadir"
)

// startBytes is the free space that a start can do with: it counts itself, elects and
// registers, all of which is written.
const startBytes = 1 << 20

// makeRoom gives a start the space that is set aside for metadata, where the disk is full.
// Reads are served then, and writes refused.
func (n *Node) makeRoom() {
	free, _, err := n.o.Env.FS.Space(n.o.DataDir)
	if err != nil || free >= startBytes {
		return // the directory may not be there yet
	}
	held, err := datadir.Hold(n.o.Env.FS, n.o.DataDir)
	if err != nil {
		return // a broker that runs there needs its reserve; opening the directory says so
	}
	defer held.Close()
	if quorum.FreeReserve(n.o.Env.FS, n.o.DataDir) == nil {
		n.o.Log.Warn("the disk is full: this start uses the space that is set aside for metadata; "+
			"reads are served, writes are refused until there is space", "dir", n.o.DataDir, "free_bytes", free)
	}
}

// explainFull says how much space a start needs, and where.
func (n *Node) explainFull(err error) error {
	if !errors.Is(err, vfs.ErrNoSpace) {
		return err
	}
	free, _, spaceErr := n.o.Env.FS.Space(n.o.DataDir)
	if spaceErr != nil {
		return err
	}
	return fmt.Errorf("the disk is full: a broker needs %d bytes free in %s to start, and %d are free; "+
		"delete something else on that disk, or make it larger: %w", startBytes, n.o.DataDir, free, err)
}
