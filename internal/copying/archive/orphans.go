package archive

import (
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Orphans are objects that failed uploads have left in a partition's directory. They are not in any manifest that
// this cluster has accepted or may still accept.
type Orphans struct {
	ID    kafka.TopicIDPartition
	Names []string
	// Until is the number of the first restore point created after the objects were listed. It is 0 if this process
	// wrote the objects itself.
	Until int64
}

// MayDelete reports whether the orphans are known to come from this cluster. A clone of the cluster's machines
// writes objects with the same versions, but cannot store a restore point once this cluster has stored a later one.
// `newest` is the number of the newest stored point.
//
// A full store accepts no new point. In that case orphans may be deleted at once unless they include a manifest:
// without a manifest, no clone has finished its upload.
func (l Orphans) MayDelete(newest int64, isFull bool) bool {
	isManifest := func(name string) bool { return strings.HasSuffix(name, KindManifest) }
	return newest >= l.Until || isFull && !slices.ContainsFunc(l.Names, isManifest)
}

// WithoutRebuilt returns the orphans without those that the rebuild of a lost list of evicted records may have chosen,
// or may be about to choose. A footer does not tell a failed upload's chunk from the accepted one. The sweep deletes
// such objects later, unless a manifest lists them.
func (l Orphans) WithoutRebuilt(image *meta.Image) Orphans {
	tier, m := image.Tier(l.ID), image.Manifest(l.ID)
	if !tier.MayHaveEvicted() || m == nil {
		return l
	}
	l.Names = slices.DeleteFunc(slices.Clone(l.Names), func(name string) bool {
		version, _ := VersionOf(name)
		return version < tier.Rewritten || m.State != meta.Following && version <= m.Version
	})
	return l
}

// UploadKnowledge is what a leader knows about a partition's uploads, gathered after it listed the partition's
// directory. It is used to identify orphaned objects.
type UploadKnowledge struct {
	ID    kafka.TopicIDPartition
	Epoch kafka.LeaderEpoch
	// Accepted is a manifest that is or was in the metadata, or nil. Listed holds the names of that manifest and of
	// the listed objects that have its version.
	Accepted *meta.Manifest
	Listed   map[string]bool
	// Own names the objects of this leader's upload that waits for a retry. IsBusy is true if an upload is running,
	// whose objects are not known.
	Own    []string
	IsBusy bool
	// Offered is the version of a manifest that the leader has submitted and the controller has not accepted so
	// far, or 0.
	Offered int64
}

// KnowsNext reports whether the leader knows every object that the partition's next manifest could list.
func (x UploadKnowledge) KnowsNext(image *meta.Image) bool {
	state, exists := image.Partition(x.ID)
	return exists && state.LeaderEpoch == x.Epoch && !x.IsBusy && x.Offered != image.Archive().NextVersion(image.Manifest(x.ID))
}

// Orphans returns the orphaned objects among `names`, the listing of the partition's directory. `image` must be
// newer than all other inputs: then no later leader wrote any of the objects, and no earlier leader's manifest can
// still be accepted. An object that the manifest of its own version omits cannot be in any later manifest,
// except after a rebuild; see Orphans.WithoutRebuilt.
func (x UploadKnowledge) Orphans(names []string, image *meta.Image) Orphans {
	l := Orphans{ID: x.ID, Until: image.Archive().NextPoint}
	next, knowsNext := image.Archive().NextVersion(image.Manifest(x.ID)), x.KnowsNext(image)
	for _, name := range names {
		version, isOurs := VersionOf(name)
		wasPassed := x.Accepted != nil && version == x.Accepted.Version && !x.Listed[name]
		wasAbandoned := knowsNext && version == next && !slices.Contains(x.Own, name)
		// A manifest that a claim has carried over says nothing about the other objects of its version: the restore
		// points of a clone may list them.
		if isOurs && version >= image.Archive().NextVersion(nil) && (wasPassed || wasAbandoned) {
			l.Names = append(l.Names, name)
		}
	}
	return l
}
