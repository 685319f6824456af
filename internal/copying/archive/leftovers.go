package archive

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
)

// NamesOf lists the directory of a partition.
func (a Archive) NamesOf(ctx context.Context, id kafka.TopicIDPartition) ([]string, error) {
	return a.names(ctx, catalog.Dir(id))
}

// MadeFor names a manifest, and at least all objects of its own version that it lists. Earlier pages have none of them.
func (a Archive) MadeFor(ctx context.Context, m *meta.Manifest) (map[string]bool, error) {
	dir, manifest := catalog.Dir(m.ID), catalog.ObjectOf(m)
	if manifest.Name == "" {
		return nil, nil
	}
	l, err := a.listing(ctx, dir, manifest)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(l.Pages, l.Chunks)
	for _, e := range l.Pages {
		if version, _ := catalog.VersionOf(e.Name); version < m.Version {
			continue
		}
		page, err := a.page(ctx, dir, e, l.Start)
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

// Leftovers deletes them.
func (s *Sweep) Leftovers(ctx context.Context, l catalog.Leftovers) error {
	return s.delete(ctx, catalog.Dir(l.ID), l.Names)
}
