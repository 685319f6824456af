package catalog

import (
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Leftovers are objects of failed uploads. No manifest that this cluster has accepted lists them, and none that it may still accept.
type Leftovers struct {
	ID    kafka.TopicIDPartition
	Names []string
	// Until is the number of the first point that is named after they were listed; 0: this process has put them itself.
	Until int64
}

// MayGo reports whether they are known to be this cluster's. A clone of its machines makes objects with the same versions, and
// cannot store a point once this cluster has stored a later one. newest is the number of the newest stored point.
//
// A full store takes no point. There, objects go at once unless a manifest is among them: without one, no clone has ended its upload.
func (l Leftovers) MayGo(newest int64, isFull bool) bool {
	isManifest := func(name string) bool { return strings.HasSuffix(name, KindManifest) }
	return newest >= l.Until || isFull && !slices.ContainsFunc(l.Names, isManifest)
}

// Attempts is what a leader knows of the uploads of a partition, after it has listed its directory.
type Attempts struct {
	ID    kafka.TopicIDPartition
	Epoch kafka.LeaderEpoch
	// Accepted is a manifest that the metadata has or had; nil: none. Listed has it, and the objects of its version that it lists.
	Accepted *meta.Manifest
	Listed   map[string]bool
	// Own are the objects of its upload that waits for another try. IsBusy: one runs, and its objects are not known.
	Own    []string
	IsBusy bool
	// Offered is the version of a manifest that it has offered, and that was not accepted so far; 0: there is none.
	Offered int64
}

// KnowsNext reports whether the leader knows of all objects that the next manifest can list.
func (x Attempts) KnowsNext(image *meta.Image) bool {
	state, exists := image.Partition(x.ID)
	return exists && state.LeaderEpoch == x.Epoch && !x.IsBusy && x.Offered != image.Archive().NextVersion(image.Manifest(x.ID))
}

// Leftovers chooses among the names in the directory. The image is newer than all else, so no later leader has put any of them, and
// no earlier one's manifest is accepted any more. An object that the manifest of its own version does not list is in no later one.
func (x Attempts) Leftovers(names []string, image *meta.Image) Leftovers {
	l := Leftovers{ID: x.ID, Until: image.Archive().NextPoint}
	next, knowsNext := image.Archive().NextVersion(image.Manifest(x.ID)), x.KnowsNext(image)
	for _, name := range names {
		version, isOurs := VersionOf(name)
		wasPassed := x.Accepted != nil && version == x.Accepted.Version && !x.Listed[name]
		wasGivenUp := knowsNext && version == next && !slices.Contains(x.Own, name)
		if isOurs && (wasPassed || wasGivenUp) {
			l.Names = append(l.Names, name)
		}
	}
	return l
}
