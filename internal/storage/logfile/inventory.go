package logfile

import (
	"errors"
	"fmt"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// Inventory lists the files in a partition's directory by kind, each kind in ascending order.
type Inventory struct {
	Logs      []SegmentName
	Windows   []kafka.Offset
	Snapshots []kafka.Offset
	Others    []string // the names of index and sidecar files
	Leftovers []string // obsolete files, including the files of replaced segments
}

// List classifies the files of a log directory. The manifest m decides which segment files belong to the log.
func List(fsys vfs.FS, dir string, m Manifest) (Inventory, error) {
	var inv Inventory
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return inv, fmt.Errorf("list log %s: %w", dir, err)
	}
	for _, e := range entries {
		of, suffix, ok := ParseName(e.Name)
		switch {
		case isLeftover(e.Name):
			inv.Leftovers = append(inv.Leftovers, e.Name)
		case !ok || e.IsDir:
		case suffix == SuffixWindow:
			inv.Windows = append(inv.Windows, of.Base)
		case suffix == SuffixSnapshot:
			inv.Snapshots = append(inv.Snapshots, of.Base)
		case !m.has(of):
			inv.Leftovers = append(inv.Leftovers, e.Name)
		case suffix == SuffixLog:
			inv.Logs = append(inv.Logs, of)
		default:
			inv.Others = append(inv.Others, e.Name)
		}
	}
	return inv, nil
}

// SegmentFiles returns the paths of the .log files that belong to the log in `dir`, in offset order. Replaced
// segments that a crash left behind are omitted. If the directory has no log metadata, as with copied files, all
// segments are listed.
func SegmentFiles(fsys vfs.FS, dir string) (names []string, err error) {
	id, err := ReadIdentity(fsys, dir)
	if err != nil && !errors.Is(err, ErrUnfinished) {
		return nil, err
	}
	m, _, err := ReadManifest(fsys, dir, id.Key, id.Replaced)
	if err != nil {
		return nil, err
	}
	inv, err := List(fsys, dir, m)
	for _, of := range inv.Logs {
		names = append(names, of.Path(dir, SuffixLog))
	}
	return names, err
}
