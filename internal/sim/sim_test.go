package sim_test

import (
	"flag"
	"strings"
	"testing"
	"time"

	"holdfast/internal/sim"
	"holdfast/tests/harness/sizetest"
)

// More of them: go test ./internal/sim -run 'TestWorld$' -seeds 5000
var (
	seeds   = flag.Uint64("seeds", sizetest.Pick[uint64](12, 100), "worlds of TestWorld")
	from    = flag.Uint64("from", 0, "the first seed")
	planted = flag.String("planted", "", "a fault that is built in")
	faults  = flag.String("faults", "", "the kinds of faults, separated by commas; empty: the seed chooses")
	tell    = flag.Bool("tell", false, "print what happens")
)

const workers = 2

func TestWorld(t *testing.T) {
	began := time.Now()
	o := sim.Options{Seed: *from, Planted: *planted}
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

func TestPlants(t *testing.T) {
	for _, name := range sim.Plants() {
		began, found, n := time.Now(), sim.Result{}, 0
		// One world after the other: the first is the one that is known to show it.
		sim.Campaign(sim.Options{Planted: name, Seed: sim.PlantFrom(name)}, uint64(sim.PlantSeeds(name)), 1, func(r sim.Result) bool {
			n++
			found = r
			return r.Finding == ""
		})
		if found.Finding == "" {
			t.Errorf("%s: not found in %d seeds, %s", name, n, time.Since(began))
			continue
		}
		if !strings.Contains(found.Finding, sim.PlantShows(name)) {
			t.Errorf("%s: the finding does not say %q", name, sim.PlantShows(name))
		}
		t.Logf("%s: %d seeds, the last one %d, %s: %.200s", name, n, found.Seed, time.Since(began).Round(time.Millisecond), found.Finding)
	}
}
