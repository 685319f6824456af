package sim_test

import (
	"fmt"
	"testing"

	"holdfast/internal/sim"
)

// TestWorld_Transactions holds that a world with transactions does what its checkers are about, and that its seed decides it.
func TestWorld_Transactions(t *testing.T) {
	o := sim.Options{Seed: 0, Steps: 12_000, Faults: []string{"transactions", "kill", "delay"}}
	one, other := sim.Run(o), sim.Run(o)
	if one.Finding != "" || fmt.Sprint(one) != fmt.Sprint(other) {
		t.Fatalf("\n%+v\n%+v", one, other)
	}
	for _, what := range []string{"transactions committed", "transactions aborted", "transactional batches read", "epochs exhausted"} {
		if one.Faults[what] == 0 {
			t.Errorf("no %s: %+v", what, one)
		}
	}
}
