package lifecycle

import "holdfast/internal/platform/plant"

// Faults selects bugs that are injected on purpose, to prove that the randomized cluster tests detect them. The
// zero value injects none.
type Faults struct {
	plant.None[bool]
	// LeadersStay stops the controller from replacing leaders that reach too few replicas.
	LeadersStay bool
	// HidesLinks hides a broker's peer link states from the health check and from the can-stop check.
	HidesLinks bool
}
