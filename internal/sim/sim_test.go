package sim_test

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/sim"
	"holdfast/tests/harness/sizetest"
)

// More of them: go test ./internal/sim -run 'TestWorld$' -seeds 5000
var (
	seeds   = flag.Uint64("seeds", sizetest.Pick[uint64](8, 100), "worlds of TestWorld")
	from    = flag.Uint64("from", 0, "the first seed")
	planted = flag.String("planted", "", "a fault that is built in")
	faults  = flag.String("faults", "", "the kinds of faults, separated by commas; empty: the seed chooses")
	with    = flag.String("with", "", "a feature that every world has beside those that its seed chooses")
	tell    = flag.Bool("tell", false, "print what happens")
)

const workers = 2

func TestWorld(t *testing.T) {
	sizetest.Slow(t)
	began := time.Now()
	o := sim.Options{Seed: *from, Planted: *planted, With: *with}
	if *faults != "" {
		o.Faults = strings.Split(*faults, ",")
	}
	if *tell {
		o.Trace = func(line string) { t.Log(line) }
	}
	var total sim.Total
	sim.Campaign(o, *seeds, workers, func(r sim.Result) bool {
		total.Add(r)
		if r.Finding != "" {
			t.Errorf("seed %d: %s", r.Seed, r.Finding)
		}
		return len(total.Failed) < 3
	})
	t.Logf("%s\n%s", time.Since(began).Round(time.Millisecond), &total)
}

// TestPlants leaves the rare ones to tests/faults/world.
func TestPlants(t *testing.T) {
	sizetest.Slow(t)
	for _, name := range slices.DeleteFunc(sim.Plants(), sim.PlantIsRare) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			total, found := sim.Hunt(name, *from)
			if !found {
				t.Fatalf("not found in %d worlds; findings: %+v", total.Worlds, total.Failed)
			}
			t.Logf("world %d: %.200s", total.Worlds, total.Failed[0].Finding)
		})
	}
}
