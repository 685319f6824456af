package archivestore

import (
	"context"
	"errors"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/parallel"
)

// Audit returns the objects of a manifest that are missing or damaged. Chunks are checked only for their presence
// and size. The manifest's pages are added to `pages`, which may be nil.
func (a Archive) Audit(ctx context.Context, m *meta.Manifest, pages Pages) ([]archivecall.Damage, error) {
	r, o := manifestReader{a: a, dir: archive.Dir(m.ID)}, archive.ObjectOf(m)
	if o.Name == "" {
		return nil, nil
	}
	l, err := a.readManifest(ctx, r.dir, o)
	if err != nil {
		err = r.recordDamage(err)
		return r.Damaged, err
	}
	listed, err := a.Store.List(ctx, a.path(r.dir))
	if err != nil {
		return nil, err
	}
	sizes := map[string]int64{}
	for _, e := range listed {
		sizes[e.Name] = e.Size
	}
	check := func(chunks []archive.Entry, err error) error {
		if err != nil {
			return r.recordDamage(err)
		}
		for _, e := range chunks {
			if sizes[e.Name] == int64(e.Size) {
				continue
			}
			// The directory listing may be stale, so check the object itself.
			if err := r.recordDamage(withEntry(e, a.checkSize(ctx, r.dir+"/"+e.Name, e.Size))); err != nil {
				return err
			}
		}
		return nil
	}
	if err = a.eachPage(ctx, r.dir, l, pages, check); err == nil {
		err = check(l.Chunks, nil)
	}
	return r.Damaged, err
}

// checkSize returns an error unless the object has exactly `size` bytes. It reads only the last byte.
func (a Archive) checkSize(ctx context.Context, name string, size int) error {
	return a.read(ctx, name, size-1, 2, func(last []byte) error {
		if len(last) != 1 {
			return errors.New("it has another size than was stored")
		}
		return nil
	})
}

// AuditPoints checks that the given restore points exist with the right sizes, and returns an error for each
// damaged point.
func (a Archive) AuditPoints(ctx context.Context, ids []meta.PointID) (map[meta.PointID]error, error) {
	errs := make([]error, len(ids))
	failed := parallel.Try(len(ids), readsAtOnce, func(i int) error {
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
