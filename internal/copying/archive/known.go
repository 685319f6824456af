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
	switch {
	case err != nil:
		return roll, err
	case r.Knower == nil || !isOwner(r.Knower.Image(), a.ID, roll):
		return withPrevious(ctx, a, roll)
	case len(unlisted(r.Knower.Image(), a.ID, roll)) == 0:
		return roll, nil
	}
	image, err := r.Knower.Current(ctx) // they may just have expired
	if err != nil {
		image = r.Knower.Image()
	}
	roll.Points = append(roll.Points, unlisted(image, a.ID, roll)...)
	slices.SortFunc(roll.Points, meta.PointID.Compare)
	return roll, nil
}

// gapsMax is how many gaps between the numbers of points are looked into, the newest first.
const gapsMax = 100

// withPrevious adds the points that the store has lost between two others. Each names the one before it.
func withPrevious(ctx context.Context, a Archive, roll catalog.Roll) (catalog.Roll, error) {
	var gaps []int
	for i := len(roll.Points) - 1; i > 0 && len(gaps) < gapsMax; i-- {
		if before, id := roll.Points[i-1], roll.Points[i]; before.Generation == id.Generation && before.Number+1 < id.Number {
			gaps = append(gaps, i)
		}
	}
	heads := make([]catalog.Head, len(gaps))
	err := each(len(gaps), func(i int) (err error) {
		if heads[i], err = a.Head(ctx, roll.Points[gaps[i]]); IsDamage(err) { // whoever reads that one is told
			return nil
		}
		return err
	})
	for i, h := range heads {
		previous, isNamed := catalog.ParsePointID(h.Previous)
		if at := gaps[i]; isNamed && roll.Points[at-1].Compare(previous) < 0 && previous.Compare(roll.Points[at]) < 0 {
			roll.Points = slices.Insert(roll.Points, at, previous)
		}
	}
	return roll, err
}

func isOwner(image *meta.Image, archive string, roll catalog.Roll) bool {
	of := image.Archive()
	return of.IsOwned() && of.ID == archive && roll.Generation() <= of.Generation
}

func unlisted(image *meta.Image, archive string, roll catalog.Roll) (ids []meta.PointID) {
	if !isOwner(image, archive, roll) {
		return nil
	}
	for p := range image.PointsFrom(0) {
		if _, isListed := slices.BinarySearchFunc(roll.Points, p.ID, meta.PointID.Compare); p.Stored != 0 && !isListed {
			ids = append(ids, p.ID)
		}
	}
	return ids
}
