package archiver

import "holdfast/internal/platform/plant"

// Faults are planted on purpose, to prove that tests can fail. The zero value plants none.
type Faults struct {
	plant.None[bool]
	// HalfCopyCounts takes a copy that a restore has not completed for its original.
	HalfCopyCounts bool
	// EmptiesEarly deletes the objects of a purged topic before its points have expired.
	EmptiesEarly bool
	// AnyListing believes a list of points that lacks this cluster's claim, and AnyOwner deletes whoever has claimed the archive.
	AnyListing, AnyOwner bool
	// ObjectsFirst deletes the objects of expired points that are still listed. SweepsByNewest keeps only what the newest manifest names.
	ObjectsFirst, SweepsByNewest bool
	// DeposedMarkCounts takes the mark of a leader whose epoch has ended meanwhile. No test can notice that: making.marks says why.
	DeposedMarkCounts bool
	// ChunksUnread takes the name of a partition's manifest for proof of its objects.
	ChunksUnread bool
	// SchemasSettledEarly settles the topic of a registry together with the others.
	SchemasSettledEarly bool
	// NoLastCheck announces a stored point without looking whether the archive is still this cluster's.
	NoLastCheck bool
}
