package archive

import (
	"context"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/catalog"
)

// Knower is a cluster that may own an archive.
type Knower interface {
	// Image is its metadata as this broker has it, and Current that with all that was committed before the call.
	Image() *meta.Image
	Current(ctx context.Context) (*meta.Image, error)
}

// roll also has the points that the owner has stored and keeps, and that the store does not list. Without them, a restore would take
// an older point in silence.
func (r *Reader) roll(ctx context.Context, a Archive) (catalog.Roll, error) {
	roll, err := a.Roll(ctx)
	if err != nil || r.Knower == nil || len(unlisted(r.Knower.Image(), a.ID, roll)) == 0 {
		return roll, err
	}
	image, err := r.Knower.Current(ctx) // they may just have expired
	if err != nil {
		image = r.Knower.Image()
	}
	roll.Points = append(roll.Points, unlisted(image, a.ID, roll)...)
	slices.SortFunc(roll.Points, meta.PointID.Compare)
	return roll, nil
}

func unlisted(image *meta.Image, archive string, roll catalog.Roll) (ids []meta.PointID) {
	if of := image.Archive(); !of.IsOwned() || of.ID != archive || roll.Generation() > of.Generation {
		return nil
	}
	for p := range image.PointsFrom(0) {
		if _, isListed := slices.BinarySearchFunc(roll.Points, p.ID, meta.PointID.Compare); p.Stored != 0 && !isListed {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
