package logfile

import (
	"errors"
	"fmt"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// Inventory is what is in a partition's directory, ascending.
type Inventory struct {
	Logs      []SegmentName
	Windows   []kafka.Offset
	Snapshots []kafka.Offset
	Others    []string // index files and sidecars, by name
	Leftovers []string // files of segments that were replaced among them
}

// List sorts the files of a directory by what they are. m says which segments count.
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

// SegmentFiles lists the .log files in a directory that are part of its log, in order: those that
// were replaced by others are not, though a crash may have left them. Files that no log knows of,
// as in a copy, are all listed.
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
