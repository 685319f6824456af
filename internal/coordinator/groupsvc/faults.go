package groupsvc

import "holdfast/internal/coordinator/coordruntime"

// Faults are planted on purpose, in builds made for proving that the rigs can
// fail. The zero value plants none.
type Faults struct {
	coordruntime.Faults
	// CleanMovesNothing lets the cleaner forget what only old segments say.
	CleanMovesNothing bool
	// CleanRaisesEarly lets it take the old segments away before the copies are
	// committed.
	CleanRaisesEarly bool
	// IgnoresAdded leaves it to auto.offset.reset where a group begins in an added partition.
	IgnoresAdded bool
}

func (f Faults) cleanMovesNothing() bool { return f.Plants(f.CleanMovesNothing) }
func (f Faults) cleanRaisesEarly() bool  { return f.Plants(f.CleanRaisesEarly) }
func (f Faults) ignoresAdded() bool      { return f.Plants(f.IgnoresAdded) }
