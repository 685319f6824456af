package archivesvc

import "holdfast/internal/platform/plant"

// Faults selects deliberate bugs, which prove that the tests can detect them. The zero value enables none.
type Faults struct {
	plant.None[bool]
	// HalfCopyCounts treats a partially restored topic as if it were a complete copy of the original.
	HalfCopyCounts bool
	// EmptiesEarly deletes the objects of a purged topic before the restore points that contain the topic have
	// expired.
	EmptiesEarly bool
	// AnyListing trusts a listing of restore points that lacks this cluster's ownership claim. AnyOwner deletes
	// objects even if another cluster has claimed the archive.
	AnyListing, AnyOwner bool
	// ObjectsFirst deletes the objects of expired restore points that the store still lists. SweepsByNewest keeps
	// only the objects of a partition's newest manifest.
	ObjectsFirst, SweepsByNewest bool
	// StaleOffsetsCount accepts offsets reported by a leader whose leader epoch has since ended. No test can detect
	// this fault, because a second safeguard exists; see pointBuilder.fetchOffsets.
	StaleOffsetsCount bool
	// ChunksUnread counts a restore point as read back without reading the objects of its partitions.
	ChunksUnread bool
	// ReadsUnsettled reads a restore point back before it is archive.settle.ms old.
	ReadsUnsettled bool
	// SchemasSettledEarly fixes the end offset of a schema registry's topic together with the other topics, instead
	// of after them.
	SchemasSettledEarly bool
	// NoLastCheck records a restore point as stored without checking that this cluster still owns the archive.
	NoLastCheck bool
}
