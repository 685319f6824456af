package archivestore

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/parallel"
)

// MetadataSource provides the metadata of a cluster that may own an archive.
type MetadataSource interface {
	// Image returns this broker's copy of the metadata. Current returns metadata that includes everything committed
	// before the call.
	Image() *meta.Image
	Current(ctx context.Context) (*meta.Image, error)
}

// inventory lists the restore points in the store, and adds points that should exist but are not listed, such as
// those in the owner's metadata. Otherwise a restore would silently use an older point.
func (r *Reader) inventory(ctx context.Context, a Archive) (archive.Inventory, error) {
	roll, err := a.Inventory(ctx)
	if err != nil {
		return roll, err
	}
	if r.Metadata == nil || !isOwner(r.Metadata.Image(), a.ID, roll) {
		return withLostPoints(ctx, a, roll, func(meta.PointID) bool { return true })
	}
	of := r.Metadata.Image().Archive()
	roll, err = withLostPoints(ctx, a, roll, func(id meta.PointID) bool { return id.Generation < of.Generation && of.Keeps(id) })
	if err != nil || len(unlisted(r.Metadata.Image(), a.ID, roll)) == 0 {
		return roll, err
	}
	image, err := r.Metadata.Current(ctx) // The unlisted points may just have expired.
	if err != nil {
		image = r.Metadata.Image()
	}
	roll.Points = append(roll.Points, unlisted(image, a.ID, roll)...)
	slices.SortFunc(roll.Points, meta.PointID.Compare)
	return roll, nil
}

// gapsMax limits how many gaps in the numbering of restore points are checked for lost points, newest gap first.
const gapsMax = 100

// withLostPoints adds restore points that the store has lost. At a gap in the numbering, the header of the point
// after the gap names its predecessor. Only gaps before points for which `counts` returns true are checked.
func withLostPoints(ctx context.Context, a Archive, roll archive.Inventory, counts func(meta.PointID) bool) (archive.Inventory, error) {
	var gaps []int
	newest := map[int64]meta.PointID{} // The newest point of each generation.
	for i, id := range slices.Backward(roll.Points) {
		newest[id.Generation] = cmp.Or(newest[id.Generation], id)
		if i == 0 || len(gaps) == gapsMax {
			break
		}
		if before := roll.Points[i-1]; before.Generation == id.Generation && before.Number+1 < id.Number && counts(id) {
			gaps = append(gaps, i)
		}
	}
	lost := make([]meta.PointID, len(gaps))
	err := parallel.Try(len(gaps), readsAtOnce, func(i int) (err error) {
		id := roll.Points[gaps[i]]
		lost[i], err = lostBefore(ctx, a, id, newest[id.Generation])
		return err
	})
	for i, at := range gaps {
		if roll.Points[at-1].Compare(lost[i]) < 0 && lost[i].Compare(roll.Points[at]) < 0 {
			roll.Points = slices.Insert(roll.Points, at, lost[i])
		}
	}
	return roll, err
}

// lostBefore returns the predecessor named in the header of the restore point `id`. The result is zero if `newest`,
// the newest point of the same generation, shows that the predecessor has expired.
func lostBefore(ctx context.Context, a Archive, id, newest meta.PointID) (meta.PointID, error) {
	var heads [2]archive.Head
	for i, of := range []meta.PointID{id, newest} {
		var err error
		// Ignore a damaged point here: the damage is reported when the point is read.
		if heads[i], err = a.Head(ctx, of); err != nil && !IsDamage(err) {
			return meta.PointID{}, err
		}
	}
	if previous, isNamed := archive.ParsePointID(heads[0].Previous); isNamed && previous.Number >= heads[1].Horizon {
		return previous, nil
	}
	return meta.PointID{}, nil
}

func isOwner(image *meta.Image, archive string, roll archive.Inventory) bool {
	of := image.Archive()
	return of.IsOwned() && of.ID == archive && roll.Generation() <= of.Generation
}

func unlisted(image *meta.Image, archive string, roll archive.Inventory) (ids []meta.PointID) {
	if !isOwner(image, archive, roll) {
		return nil
	}
	for p := range image.PointsFrom(0) {
		if _, isListed := slices.BinarySearchFunc(roll.Points, p.ID, meta.PointID.Compare); p.Stored != 0 && !isListed {
			ids = append(ids, p.ID)
		}
	}
	// For a restore point of an earlier owner, a damage record may be the only evidence that the point existed.
	for f := range image.DamagedObjects() {
		isAdopted := f.IsPoint() && f.In.Generation < image.Archive().Generation && image.Archive().Keeps(f.In)
		if _, isListed := slices.BinarySearchFunc(roll.Points, f.In, meta.PointID.Compare); isAdopted && !isListed {
			ids = append(ids, f.In)
		}
	}
	// Add the previous owner's last restore points, which no later point names as its predecessor.
	for _, id := range slices.Concat(roll.Judged, roll.StillHeld()) {
		if id.Generation == image.Archive().Generation-1 && image.Archive().Keeps(id) && !roll.Lists(id) && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}
