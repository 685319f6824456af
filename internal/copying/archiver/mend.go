package archiver

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/storage/objects"
)

// traces are what a store lists of the cluster that owns its archive. Their names are random, so no other archive has them, and
// neither has the directory below a missing mount.
type traces struct {
	roll        catalog.Roll
	claim       bool
	anyPoint    bool
	newestPoint bool // also before the first one
}

// tracesIn finds none where another cluster has written, too.
func (s *Service) tracesIn(ctx context.Context, a archive.Archive) (traces, *meta.Image, error) {
	roll, err := a.Roll(ctx)
	if err != nil {
		return traces{}, nil, err
	}
	image, err := s.current(ctx)
	if err != nil {
		return traces{}, nil, err
	}
	of := image.Archive()
	if !of.IsOwned() || of.ID != a.ID || roll.Ownership(image) != meta.Owner {
		return traces{}, image, nil
	}
	isOwn := func(id meta.PointID) bool { return id.Generation == of.Generation } // Ownership has compared them
	return traces{roll: roll, claim: slices.Contains(roll.Claims, meta.PointID{Generation: of.Generation, Random: of.Claim}),
		anyPoint: slices.ContainsFunc(roll.Points, isOwn), newestPoint: !hasLostNewest(roll, image)}, image, nil
}

// mend is the part of `archive init` that puts the owner's marker and claim back. It says what it has done.
func (s *Service) mend(ctx context.Context, a archive.Archive) (mended []string, _ error) {
	_, unmarked := a.Marker(ctx)
	if unmarked != nil && objects.CauseOf(unmarked) != objects.NoMarker {
		return nil, nil // what `archive init` does next says what is wrong
	}
	found, image, err := s.tracesIn(ctx, a)
	if err != nil {
		return nil, err
	}
	of := image.Archive()
	if unmarked != nil {
		if !found.claim && !found.anyPoint {
			return nil, refuse("the store has archive %s without its marker, and nothing in it proves that this cluster owns it. "+
				"If it is the right store, `holdfast archive claim` goes on with it", a.ID)
		}
		if err := s.putMarkerBack(ctx, a, found, image); err != nil {
			return nil, err
		}
		mended = append(mended, "marker")
	}
	// A later claim that is gone with all its points may be a store that was put back. Then only `archive claim` looks at what it has.
	isFirst := of.IsOwned() && of.Generation == 1 && found.newestPoint
	isWhole := found.claim && !archive.IsDamage(a.FindClaim(ctx, found.roll, of))
	if isWhole || !found.anyPoint && !isFirst {
		return mended, nil
	}
	if err := a.Note(ctx, catalog.KindClaim, of.Generation, of.Claim, image.ClusterID()); err != nil {
		return mended, fmt.Errorf("put the claim back: %w", err)
	}
	return append(mended, "claim"), nil
}

// cureOfLoss is for a store that does not list the cluster's claim. A new claim needs the marker, or another claim or point.
func cureOfLoss(ctx context.Context, a archive.Archive) string {
	const anew = "`holdfast archive init --beside` begins a new archive there, and uploads every partition anew"
	if _, err := a.Marker(ctx); objects.CauseOf(err) == objects.NoStore {
		return "If it was emptied, put its objects back from a copy. Without one, or if it is meant to be another store, " + anew
	}
	return "If it is the right store, and has lost the claim, `holdfast archive claim` goes on with it. Otherwise " + anew
}

// mendMarker needs no operator where there is no doubt: the store has the owner's newest point, or before the first its claim.
func (s *Service) mendMarker(ctx context.Context, a archive.Archive) error {
	found, image, err := s.tracesIn(ctx, a)
	if err != nil {
		return err
	}
	if !found.newestPoint || !found.claim && !found.anyPoint {
		return refuse("the store lacks this cluster's newest point")
	}
	return s.putMarkerBack(ctx, a, found, image)
}

func (s *Service) putMarkerBack(ctx context.Context, a archive.Archive, found traces, image *meta.Image) error {
	if err := a.PutMarkerBack(ctx, found.roll, image.ClusterID(), image.Archive().Since); err != nil {
		return fmt.Errorf("put the marker back: %w", err)
	}
	s.o.Log.Error("the store had lost the marker of the archive, which is back now; look for a lifecycle rule or a clean-up job, and run "+
		"`holdfast archive verify`", "archive", a.ID)
	return nil
}
