package lifecycle

import "holdfast/internal/platform/plant"

// Faults are planted on purpose, to prove that the worlds notice. The zero value plants none.
type Faults struct {
	plant.None[bool]
	// LeadersStay moves no leader that reaches too few replicas.
	LeadersStay bool
	// HidesLinks keeps what a broker knows of its links from health and can-stop.
	HidesLinks bool
}
