package archivestore

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

// NamesOf returns the names of all objects in a partition's directory.
func (a Archive) NamesOf(ctx context.Context, id kafka.TopicIDPartition) ([]string, error) {
	return a.names(ctx, archive.Dir(id))
}

// NamesOfVersion returns a set of object names that includes the manifest `m` and every listed object that was
// uploaded for the version of `m`. Pages of earlier versions are not read, because they cannot list such objects.
func (a Archive) NamesOfVersion(ctx context.Context, m *meta.Manifest) (map[string]bool, error) {
	dir, manifest := archive.Dir(m.ID), archive.ObjectOf(m)
	if manifest.Name == "" {
		return nil, nil
	}
	l, err := a.readManifest(ctx, dir, manifest)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(l.Pages, l.Chunks)
	for _, e := range l.Pages {
		if version, _ := archive.VersionOf(e.Name); version < m.Version {
			continue
		}
		page, err := a.readPage(ctx, dir, e, l.Start)
		if err != nil {
			return nil, err
		}
		all = append(all, page.Chunks...)
	}
	names := map[string]bool{manifest.Name: true}
	for _, e := range all {
		names[e.Name] = true
	}
	return names, nil
}

// DeleteOrphans deletes objects that failed uploads have left behind.
func (s *Sweep) DeleteOrphans(ctx context.Context, l archive.Orphans) error {
	return s.delete(ctx, archive.Dir(l.ID), l.Names)
}
