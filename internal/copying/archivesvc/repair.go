package archivesvc

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/storage/objects"
)

// ownerEvidence says which of this cluster's own objects the store lists. Their names are random, so they cannot be
// in another archive, or in the empty directory below a missing mount.
type ownerEvidence struct {
	inventory   archive.Inventory
	claim       bool
	anyPoint    bool
	newestPoint bool // newestPoint is true if the newest restore point is listed, or if no point has been made yet.
}

// findOwnerEvidence lists the store, and looks for this cluster's ownership claim and restore points. The result is
// empty if another cluster has also written to the archive.
func (s *Service) findOwnerEvidence(ctx context.Context, a archivestore.Archive) (ownerEvidence, *meta.Image, error) {
	roll, err := a.Inventory(ctx)
	if err != nil {
		return ownerEvidence{}, nil, err
	}
	image, err := s.current(ctx)
	if err != nil {
		return ownerEvidence{}, nil, err
	}
	of := image.Archive()
	if !of.IsOwned() || of.ID != a.ID || roll.Ownership(image) != meta.Owner {
		return ownerEvidence{}, image, nil
	}
	// The ownership check above has already matched these points with the metadata.
	isOwn := func(id meta.PointID) bool { return id.Generation == of.Generation }
	return ownerEvidence{inventory: roll, claim: slices.Contains(roll.Claims, meta.PointID{Generation: of.Generation, Random: of.Claim}),
		anyPoint: slices.ContainsFunc(roll.Points, isOwn), newestPoint: !hasLostNewest(roll, image)}, image, nil
}

// repairOwnership is the part of `archive init` that rewrites the owner's lost marker and claim objects. It returns
// the names of the objects that it rewrote.
func (s *Service) repairOwnership(ctx context.Context, a archivestore.Archive) (repaired []string, _ error) {
	_, unmarked := a.Marker(ctx)
	if unmarked != nil && objects.CauseOf(unmarked) != objects.NoMarker {
		return nil, nil // The next step of `archive init` reports this error.
	}
	found, image, err := s.findOwnerEvidence(ctx, a)
	if err != nil {
		return nil, err
	}
	of := image.Archive()
	if unmarked != nil {
		if !found.claim && !found.anyPoint {
			return nil, refuse("the store has archive %s without its marker, and nothing in it proves that this cluster owns it. "+
				"If it is the right store, `holdfast archive claim` goes on with it", a.ID)
		}
		if err := s.restoreMarker(ctx, a, found, image); err != nil {
			return nil, err
		}
		repaired = append(repaired, "marker")
	}
	// If a claim after the first is gone along with all its restore points, the store may have been rolled back.
	// The claim is not rewritten then, because only `archive claim` checks the store's contents.
	isFirst := of.IsOwned() && of.Generation == 1 && found.newestPoint
	var unread error
	if found.claim {
		unread = a.CheckClaim(ctx, found.inventory, of)
	}
	if objects.CauseOf(unread) == archivecall.Retriable {
		return repaired, unread
	}
	isWhole := found.claim && !archivestore.IsDamage(unread)
	if isWhole || !found.anyPoint && !isFirst {
		return repaired, nil
	}
	if err := a.PutOwnership(ctx, archive.KindClaim, of.Generation, of.Claim, image.ClusterID()); err != nil {
		return repaired, fmt.Errorf("put the claim back: %w", err)
	}
	return append(repaired, "claim"), nil
}

// lostClaimFix returns advice for a store that does not list this cluster's ownership claim. `archive claim` is
// suggested only if the store still has the archive's marker, or another claim or restore point.
func lostClaimFix(ctx context.Context, a archivestore.Archive, image *meta.Image) string {
	anew := "`holdfast archive init --beside` begins a new archive there, and uploads every partition anew"
	if why := controller.TakeBlocker(image, ""); why != "" {
		anew = "a new archive cannot begin yet, because " + why
	}
	if _, err := a.Marker(ctx); objects.CauseOf(err) == objects.NoStore {
		return "If it was emptied, put its objects back from a copy. Without one, or if it is meant to be another store, " + anew
	}
	return "If it is the right store, and has lost the claim, `holdfast archive claim` goes on with it. Otherwise " + anew
}

// repairMarker rewrites a lost marker object without operator action, but only if the store is certainly the right
// one. The store must list the owner's newest restore point or, before the first point, the owner's claim.
func (s *Service) repairMarker(ctx context.Context, a archivestore.Archive) error {
	found, image, err := s.findOwnerEvidence(ctx, a)
	if err != nil {
		return err
	}
	if !found.newestPoint || !found.claim && !found.anyPoint {
		return refuse("the store lacks this cluster's newest point")
	}
	return s.restoreMarker(ctx, a, found, image)
}

func (s *Service) restoreMarker(ctx context.Context, a archivestore.Archive, found ownerEvidence, image *meta.Image) error {
	if err := a.RestoreMarker(ctx, found.inventory, image.ClusterID(), image.Archive().Since); err != nil {
		return fmt.Errorf("put the marker back: %w", err)
	}
	s.o.Log.Error("the store had lost the marker of the archive, which is back now; look for a lifecycle rule or a clean-up job, and run "+
		"`holdfast archive verify`", "archive", a.ID)
	return nil
}
