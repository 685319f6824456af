package logfile

import (
	"fmt"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// relist rebuilds a lost manifest from the segment files. It fails if two segments cover the same offset. Replaced
// segments are removed immediately, so such an overlap exists only just after a crash. Missing segments are
// detected later, as in any log.
func relist(fsys vfs.FS, dir string, key journal.Key) (m Manifest, err error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list log %s: %w", dir, err)
	}
	next, before := kafka.Offset(0), ""
	for _, e := range entries { // the entries are sorted by name, and therefore by base offset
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
