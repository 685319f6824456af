package logfile

import (
	"fmt"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// relist makes a manifest anew that was lost. That is certain where no two segments cover the same
// offset: what is replaced is removed at once, so that this is so but for the moment after a
// crash. Whether a segment is missing is found out as in any log.
func relist(fsys vfs.FS, dir string, key journal.Key) (m Manifest, err error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list log %s: %w", dir, err)
	}
	next, before := kafka.Offset(0), ""
	for _, e := range entries { // by name, and so by offset
		of, suffix, ok := ParseName(e.Name)
		if !ok || suffix != SuffixLog {
			continue
		}
		if of.Base < next {
			return nil, Corrupt(path.Join(dir, e.Name), 0, ErrOrder, "it covers offsets of %s, and nothing tells which of them counts",
				before)
		}
		next, before = of.Base+1, e.Name
		if of.ID == 0 {
			continue
		}
		side, err := ReadSidecarHead(fsys, of.Path(dir, SuffixSidecar))
		if err == nil && (side.Key != key || side.Base != of.Base || side.End <= of.Base) {
			err = Corrupt(of.Path(dir, SuffixSidecar), 0, ErrContent, "segment [%d, %d)", side.Base, side.End)
		}
		if err != nil {
			return nil, err
		}
		next = side.End
		m = append(m, Listed{of, side.End})
	}
	return m, nil
}
