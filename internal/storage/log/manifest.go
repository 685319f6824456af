package log

import (
	"fmt"
	"path"
	"slices"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/logfile"
)

// storeManifest updates the manifest, the on-disk list of rewritten segments, to match the segments in use.
//
// A removed segment must leave the manifest after the log's bounds file records the removal, and before another
// segment can reuse its offsets. The caller must hold the log's turn lock.
func (l *Log) storeManifest() error {
	l.mu.Lock()
	now := manifestOf(l.mu.segments)
	l.mu.Unlock()
	if slices.Equal(now, l.disk.manifest) {
		return nil
	}
	return l.writeManifest(now)
}

func manifestOf(segments []*Segment) (m logfile.Manifest) {
	for _, s := range segments {
		if s.id != 0 {
			m = append(m, logfile.Listed{SegmentName: logfile.SegmentName{Base: s.base, ID: s.id}, End: s.end})
		}
	}
	return m
}

func (l *Log) writeManifest(m logfile.Manifest) error {
	if err := vfs.WriteFile(l.fsys, path.Join(l.dir, logfile.NameManifest), m.Encode(l.key)); err != nil {
		return fmt.Errorf("write the list of replaced segments: %w", err)
	}
	l.disk.manifest = m
	return nil
}

// beginManifest writes the manifest file and records in the identity file that the manifest must exist. Call it
// before the first segment is replaced.
func (l *Log) beginManifest() error {
	if l.disk.identity.Replaced {
		return nil
	}
	if err := l.writeManifest(l.disk.manifest); err != nil {
		return err
	}
	id := l.disk.identity
	id.Replaced = true
	return l.storeIdentity(id)
}

func (l *Log) storeIdentity(id Identity) error {
	if err := vfs.WriteFile(l.fsys, path.Join(l.dir, logfile.NameIdentity), id.Encode()); err != nil {
		return fmt.Errorf("write identity: %w", err)
	}
	l.disk.identity = id
	return nil
}
