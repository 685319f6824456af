package archivestore

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
)

// Audit returns the objects of a manifest that are missing or damaged. Chunks are checked only for their presence
// and size.
func (a Archive) Audit(ctx context.Context, m *meta.Manifest) ([]archivecall.Damage, error) {
	r, o := manifestReader{a: a, dir: archive.Dir(m.ID)}, archive.ObjectOf(m)
	if o.Name == "" {
		return nil, nil
	}
	l, err := a.readManifest(ctx, r.dir, o)
	if err != nil {
		err = r.recordDamage(err)
		return r.Damaged, err
	}
	chunks := slices.Clone(l.Chunks)
	for _, e := range l.Pages {
		page, err := a.readPage(ctx, r.dir, e, l.Start)
		if err == nil {
			chunks = append(chunks, page.Chunks...)
		} else if err = r.recordDamage(err); err != nil {
			return nil, err
		}
	}
	listed, err := a.Store.List(ctx, a.path(r.dir))
	if err != nil {
		return nil, err
	}
	sizes := map[string]int64{}
	for _, e := range listed {
		sizes[e.Name] = e.Size
	}
	for _, e := range chunks {
		if sizes[e.Name] == int64(e.Size) {
			continue
		}
		// The directory listing may be stale, so check the object itself.
		if err := r.recordDamage(withEntry(e, a.checkSize(ctx, r.dir+"/"+e.Name, e.Size))); err != nil {
			return nil, err
		}
	}
	return r.Damaged, nil
}

// checkSize returns an error unless the object has exactly `size` bytes. It reads only the last byte.
func (a Archive) checkSize(ctx context.Context, name string, size int) error {
	last, err := a.get(ctx, name, size-1, 2)
	if err == nil && len(last) != 1 {
		return a.corruptError(name, errors.New("it has another size than was stored"))
	}
	return err
}

// AuditPoints checks that the given restore points exist with the right sizes, and returns an error for each
// damaged point.
func (a Archive) AuditPoints(ctx context.Context, ids []meta.PointID) (map[meta.PointID]error, error) {
	errs := make([]error, len(ids))
	failed := inParallel(len(ids), func(i int) error {
		h, bodyAt, err := a.head(ctx, ids[i])
		if err == nil {
			err = a.checkSize(ctx, archive.PointName(ids[i], archive.KindPoint), bodyAt+h.BodySize)
		}
		if IsDamage(err) {
			errs[i], err = err, nil
		}
		return err
	})
	damaged := map[meta.PointID]error{}
	for i, err := range errs {
		if err != nil {
			damaged[ids[i]] = err
		}
	}
	return damaged, failed
}
