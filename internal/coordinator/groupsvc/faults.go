package groupsvc

import "holdfast/internal/coordinator/coordruntime"

// Faults are planted on purpose, in builds made for proving that the rigs can
// fail. The zero value plants none.
type Faults struct {
	coordruntime.Faults
	// IgnoresAdded leaves it to auto.offset.reset where a group begins in an added partition.
	IgnoresAdded bool
}

func (f Faults) ignoresAdded() bool { return f.Plants(f.IgnoresAdded) }
