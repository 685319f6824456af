package sim_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/sim"
	"holdfast/tests/harness/sizetest"
)

var growths = flag.Uint64("growths", sizetest.Pick[uint64](4, 200), "worlds of TestWorld_Growth")

// growthWorld has a third of the other kinds of faults.
func growthWorld(seed uint64) sim.Options {
	r := rand.New(rand.NewPCG(seed, 0))
	return sim.Options{Seed: seed, Faults: slices.DeleteFunc(sim.Faults(),
		func(kind string) bool { return r.IntN(3) > 0 && kind != "growth" || kind == "progress" })}
}

// TestWorld_Growth holds that such worlds do what they are about, and that their seeds decide them.
func TestWorld_Growth(t *testing.T) {
	var total sim.Total
	for seed := *from; seed < *from+*growths; seed++ {
		o := growthWorld(seed)
		r := sim.Run(o)
		if total.Add(r); r.Finding != "" {
			t.Errorf("-from %d -seeds 1 -faults %q: %s", seed, strings.Join(o.Faults, ","), r.Finding)
		}
		if seed == 0 && fmt.Sprint(r) != fmt.Sprint(sim.Run(o)) {
			t.Errorf("seed %d gives different worlds", seed)
		}
	}
	t.Log(&total)
	for _, what := range []string{"moved: drain", "moved: replace", "moved: balance", "decommission", "new machine",
		"reused name", "undelete"} {
		if total.Faults[what] == 0 {
			t.Errorf("no %q", what)
		}
	}
}
