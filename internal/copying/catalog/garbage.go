package catalog

import (
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
)

// Roll is what lies in PointsDir, the oldest first.
type Roll struct {
	Points, Claims, Conflicts []meta.PointID
	// Judged are the points whose records a claim has found in its cluster, or has given up.
	Judged []meta.PointID
	// Held are points that a later owner has seen, and its claim has not. They count also while the store hides them.
	Held []meta.PointID
	// Scrubbed are the points that a later owner has read.
	Scrubbed []meta.PointID
}

// RollOf reads the names there, and passes over those that it does not know.
func RollOf(names []string) (r Roll) {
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

// Generation is the highest that anything there has.
func (r Roll) Generation() (highest int64) {
	for _, id := range slices.Concat(r.Points, r.Claims, r.Conflicts) {
		highest = max(highest, id.Generation)
	}
	return highest
}

// HasConflict reports whether two histories have written points, and nobody has claimed the archive since.
func (r Roll) HasConflict() bool {
	return len(r.Conflicts) > 0 && r.Conflicts[len(r.Conflicts)-1].Generation == r.Generation()
}

// IsContested reports whether two histories have written points in a generation.
func (r Roll) IsContested(generation int64) bool {
	return slices.ContainsFunc(r.Conflicts, func(id meta.PointID) bool { return id.Generation == generation })
}

// Unjudged are the last points of each history that no claim has judged. A generation has one history, unless two points have the
// same number. Then either of the last such pair may have ended one.
// A judged point counts also when it has been deleted, unless its generation is contested.
func (r Roll) Unjudged() (last []meta.PointID) {
	all := slices.DeleteFunc(slices.Clone(r.Judged), func(id meta.PointID) bool { return r.IsContested(id.Generation) })
	all = append(all, r.Points...)
	slices.SortFunc(all, meta.PointID.Compare)
	all = slices.Compact(all)
	var pairedIn int64 // the generation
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

// UnjudgedBefore are those of them that the owner of a generation has adopted, as when the store has hidden them from its claim,
// and those that are still held.
func (r Roll) UnjudgedBefore(generation int64) []meta.PointID {
	all := slices.SortedFunc(slices.Values(append(r.Unjudged(), r.StillHeld()...)), meta.PointID.Compare)
	slices.Reverse(all)
	return slices.DeleteFunc(slices.Compact(all), func(id meta.PointID) bool { return id.Generation >= generation })
}

// StillHeld are the held points that nobody has judged since.
func (r Roll) StillHeld() []meta.PointID {
	return slices.DeleteFunc(slices.Clone(r.Held), func(id meta.PointID) bool { return slices.Contains(r.Judged, id) })
}

// Lists reports whether the store shows a point.
func (r Roll) Lists(id meta.PointID) bool {
	_, has := slices.BinarySearchFunc(r.Points, id, meta.PointID.Compare)
	return has
}

// Cleared is a horizon that the names alone show, or zero. A later owner has deleted the point that it had judged, with all before.
// So the rest of that generation has expired, too: the store has hidden it.
func (r Roll) Cleared() meta.PointID {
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

// Ownership judges a cluster that believes to be the owner. A clone of its machines does, too, and shows only by its points.
// The image is at least as new as the listing.
func (r Roll) Ownership(image *meta.Image) meta.Ownership {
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

// Expired are the points below the horizon. Each keeps its objects for as long as it is there.
func (r Roll) Expired(a *meta.Archive) []meta.PointID {
	if a.Horizon == 0 {
		return nil
	}
	i, _ := slices.BinarySearchFunc(r.Points, meta.PointID{Generation: a.Generation, Number: a.Horizon}, meta.PointID.Compare)
	return r.Points[:i]
}

// Garbage chooses among the names in a partition's directory. version is that of its manifest in the oldest point that is kept,
// 0 without one, and listed has that manifest with all that it lists. Deleting what no manifest names would hit uploads in progress.
func Garbage(names []string, a *meta.Archive, version int64, listed map[string]bool) (garbage []string) {
	if a.Horizon == 0 { // points of earlier generations are kept, whose versions are all lower
		return nil
	}
	version = max(version, a.NextVersion(nil)-1) // no point of an earlier generation is left
	for _, name := range names {
		if v, ok := VersionOf(name); ok && v <= version && !listed[name] {
			garbage = append(garbage, name)
		}
	}
	return garbage
}

// LastVersion is the highest that a generation can have. A retired topic loses all objects up to it.
func LastVersion(a *meta.Archive) int64 { return (a.Generation+1)*meta.VersionsApart - 1 }
