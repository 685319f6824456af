package logs

import (
	"fmt"
	"math"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
)

// noIntactBatch is a file position after all others. It means that no further intact batch exists.
const noIntactBatch = math.MaxInt64

// intactBatchFinder tracks the position of the next batch with a valid checksum in a damaged segment. It only moves
// forward, so no byte is searched twice.
type intactBatchFinder struct {
	fsys     vfs.FS
	name     string
	position int64
}

// advance moves to the first batch with a valid checksum after `position`.
func (n *intactBatchFinder) advance(position int64) error {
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
	if n.position = noIntactBatch; found {
		n.position = w.Position
	}
	return err
}

// checkLength examines a batch whose checksum is wrong. It returns an error if an intact batch starts within the
// batch's stated length, since a corrupt length field would hide the batches that it covers.
func (n *intactBatchFinder) checkLength(position int64, h record.Header) error {
	if err := n.advance(position); err != nil {
		return err
	}
	if n.position < position+int64(h.Size()) {
		return &brokenSegment{position, fmt.Errorf("its checksum is wrong, and an intact batch begins within its %d bytes", h.Size())}
	}
	return nil
}
