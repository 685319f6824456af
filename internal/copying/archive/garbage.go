package archive

import (
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
)

// Inventory is the parsed listing of PointsDir: the archive's restore points, ownership claims, conflicts and notes
// on points. Each list is sorted oldest first.
type Inventory struct {
	Points, Claims, Conflicts []meta.PointID
	// Judged lists the restore points that may expire under a new owner, because `archive claim` found their
	// records in the claiming cluster or was forced.
	Judged []meta.PointID
	// Held lists restore points that a later owner saw only after claiming the archive. They must be preserved even
	// while the store's listing omits the points themselves.
	Held []meta.PointID
	// Scrubbed lists the restore points that a later owner of the archive has read back.
	Scrubbed []meta.PointID
}

// InventoryOf parses the object names in PointsDir, and ignores names that it does not recognize.
func InventoryOf(names []string) (r Inventory) {
	lists := map[string]*[]meta.PointID{KindPoint: &r.Points, KindClaim: &r.Claims, KindConflict: &r.Conflicts, KindJudged: &r.Judged,
		KindHeld: &r.Held, KindScrubbed: &r.Scrubbed}
	for _, name := range names {
		text, kind, _ := strings.Cut(name, ".")
		if id, ok := ParsePointID(text); ok && lists[kind] != nil {
			*lists[kind] = append(*lists[kind], id)
		}
	}
	for _, list := range lists {
		slices.SortFunc(*list, meta.PointID.Compare)
	}
	return r
}

// Generation returns the highest ownership generation among the restore points, claims and conflicts. Each claim of
// the archive starts a new generation.
func (r Inventory) Generation() (highest int64) {
	for _, id := range slices.Concat(r.Points, r.Claims, r.Conflicts) {
		highest = max(highest, id.Generation)
	}
	return highest
}

// HasConflict reports whether two clusters have written restore points in the current ownership generation. A new
// claim ends the conflict.
func (r Inventory) HasConflict() bool {
	return len(r.Conflicts) > 0 && r.Conflicts[len(r.Conflicts)-1].Generation == r.Generation()
}

// IsContested reports whether two clusters have written restore points in the given ownership generation.
func (r Inventory) IsContested(generation int64) bool {
	return slices.ContainsFunc(r.Conflicts, func(id meta.PointID) bool { return id.Generation == generation })
}

// Unjudged returns the last restore point of each cluster that wrote to the archive, except points that an
// ownership claim has already checked (judged). A generation normally has one writer. If two points have the same
// number there were two, and either point of the last such pair may be a writer's last. A judged point counts as a
// writer's last even after its deletion, unless its generation had a conflict.
func (r Inventory) Unjudged() (last []meta.PointID) {
	all := slices.DeleteFunc(slices.Clone(r.Judged), func(id meta.PointID) bool { return r.IsContested(id.Generation) })
	all = append(all, r.Points...)
	slices.SortFunc(all, meta.PointID.Compare)
	all = slices.Compact(all)
	var pairedIn int64 // The last generation in which a duplicate number was found.
	for i, id := range slices.Backward(all) {
		if i == len(all)-1 || all[i+1].Generation != id.Generation {
			last = append(last, id)
		}
		if i > 0 && pairedIn != id.Generation && all[i-1].Generation == id.Generation && all[i-1].Number == id.Number {
			last, pairedIn = append(last, id, all[i-1]), id.Generation
		}
	}
	return slices.DeleteFunc(slices.Compact(last), func(id meta.PointID) bool { return slices.Contains(r.Judged, id) })
}

// UnjudgedBefore returns the restore points from before `generation` that the owner still has to check, newest
// first. These are the results of Unjudged, such as points that the store hid during the claim, and of StillHeld.
func (r Inventory) UnjudgedBefore(generation int64) []meta.PointID {
	all := slices.SortedFunc(slices.Values(append(r.Unjudged(), r.StillHeld()...)), meta.PointID.Compare)
	slices.Reverse(all)
	return slices.DeleteFunc(slices.Compact(all), func(id meta.PointID) bool { return id.Generation >= generation })
}

// StillHeld returns the restore points that are marked as held, and that no ownership claim has checked since.
func (r Inventory) StillHeld() []meta.PointID {
	return slices.DeleteFunc(slices.Clone(r.Held), func(id meta.PointID) bool { return slices.Contains(r.Judged, id) })
}

// Lists reports whether the store's listing contains the restore point `id`.
func (r Inventory) Lists(id meta.PointID) bool {
	_, has := slices.BinarySearchFunc(r.Points, id, meta.PointID.Compare)
	return has
}

// ImpliedHorizon returns an id below which all restore points have expired, derived from object names alone, or
// zero. If a later owner has deleted the point that it checked at its claim, and all points before that, then the
// rest of that generation has expired too. Those points survive only because the store hid them.
func (r Inventory) ImpliedHorizon() meta.PointID {
	if len(r.Points) == 0 || r.Points[0].Generation == r.Generation() {
		return meta.PointID{}
	}
	oldest := r.Points[0]
	next := meta.PointID{Generation: oldest.Generation + 1}
	n, _ := slices.BinarySearchFunc(r.Judged, next, meta.PointID.Compare)
	if n == 0 || r.Judged[n-1].Generation != oldest.Generation || r.Judged[n-1].Compare(oldest) >= 0 {
		return meta.PointID{}
	}
	return next
}

// Ownership checks the listing against the metadata of a cluster that believes it owns the archive. A clone of the
// cluster's machines believes the same, and can be detected only by restore points that the metadata does not know.
// `image` must be at least as new as the listing.
func (r Inventory) Ownership(image *meta.Image) meta.Ownership {
	a := image.Archive()
	isForeign := func(id meta.PointID) bool {
		own := image.Point(id.Number)
		return id.Generation == a.Generation && id.Number >= a.Horizon && (own == nil || own.ID != id)
	}
	isRival := func(id meta.PointID) bool { return id.Generation == a.Generation && id.Random != a.Claim }
	switch {
	case r.Generation() > a.Generation:
		return meta.Displaced
	case slices.ContainsFunc(r.Points, isForeign), slices.ContainsFunc(r.Claims, isRival), r.IsContested(a.Generation):
		return meta.Conflicted
	}
	return meta.Owner
}

// Expired returns the listed restore points that are older than the oldest retained point. Each keeps its objects
// for as long as the point is in the store.
func (r Inventory) Expired(a *meta.Archive) []meta.PointID {
	if a.Horizon == 0 {
		return nil
	}
	i, _ := slices.BinarySearchFunc(r.Points, meta.PointID{Generation: a.Generation, Number: a.Horizon}, meta.PointID.Compare)
	return r.Points[:i]
}

// Garbage returns the names in a partition's directory that may be deleted. `version` is the partition's manifest
// version in the oldest retained restore point, or 0, and `listed` holds that manifest and all its objects. Objects
// of later versions are never returned, because they may belong to an upload in progress.
func Garbage(names []string, a *meta.Archive, version int64, listed map[string]bool) (garbage []string) {
	// Nothing has expired yet. Restore points of earlier owners are still retained, and all their objects have
	// lower versions.
	if a.Horizon == 0 {
		return nil
	}
	// All restore points of earlier owners have expired, so their versions may be deleted too. What a claim has
	// carried over is in `listed`.
	version = max(version, a.NextVersion(nil)-1)
	for _, name := range names {
		if v, ok := VersionOf(name); ok && v <= version && !listed[name] {
			garbage = append(garbage, name)
		}
	}
	return garbage
}

// LastVersion returns the highest possible manifest version in the archive's current ownership generation. For a
// purged topic, all objects up to this version are deleted.
func LastVersion(a *meta.Archive) int64 { return (a.Generation+1)*meta.VersionsPerGeneration - 1 }
