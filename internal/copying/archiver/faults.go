package archiver

import "holdfast/internal/platform/plant"

// Faults are planted on purpose, to prove that tests can fail. The zero value plants none.
type Faults struct {
	plant.None[bool]
	// HalfCopyCounts takes a copy that a restore has not completed for its original.
	HalfCopyCounts bool
}
