package logs

import (
	"fmt"
	"math"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// nowhere is behind every position of a file.
const nowhere = math.MaxInt64

// intactAhead is the next batch with a right checksum in a damaged file. It only moves forward, so no byte is searched twice.
type intactAhead struct {
	fsys     vfs.FS
	name     string
	position int64
}

// pass moves to the first such batch behind a position.
func (n *intactAhead) pass(position int64) error {
	if n.position > position {
		return nil
	}
	f, err := n.fsys.OpenFile(n.name, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	w := logfile.NewWalk(f, n.name, position, size)
	defer w.Close()
	found, err := w.Resume()
	if n.position = nowhere; found {
		n.position = w.Position
	}
	return err
}

// checkLength is for a batch with a wrong checksum: its length may be what is wrong, and would hide the batches that it covers.
func (n *intactAhead) checkLength(position int64, h record.Header) error {
	if err := n.pass(position); err != nil {
		return err
	}
	if n.position < position+int64(h.Size()) {
		return &brokenSegment{position, fmt.Errorf("its checksum is wrong, and an intact batch begins within its %d bytes", h.Size())}
	}
	return nil
}
