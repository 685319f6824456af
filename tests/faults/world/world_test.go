//go:build rig

package world_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/sim"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// least is what a run must have shown. It goes on until it has.
type least struct {
	worlds, operated     int // all, and those with an operator
	faults, each         int // injected, and of each kind
	acknowledged, loaded int // records; hundredths of the time
}

var (
	// A world has about 15 faults and 3,500 acknowledged records. The rarest kinds, such as
	// an unreadable sector, happen once in 15 worlds unless they are asked for.
	small = least{worlds: 40, operated: 10, faults: 400, each: 3, acknowledged: 100_000, loaded: 80}
	full  = least{worlds: 2000, operated: 400, faults: 100_000, each: 300, acknowledged: 10_000_000, loaded: 80}
	// Every world of this run has an operator, beside other faults that are drawn.
	operated = least{worlds: 1000, operated: 1000, acknowledged: 1_000_000, loaded: 80}
)

// A run takes worlds in parts, and gives up when it has worldsFactor times those that it wants.
const (
	part         = 10
	worldsFactor = 6
)

// The kinds of faults that make worlds of their own. They do not go together, and have no rot.
const (
	operator   = "operator"
	compaction = "compaction"
	growth     = "growth"   // no seed chooses it
	progress   = "progress" // nor this one, which has a campaign in package sim
)

// totals is what the command prints.
type totals struct {
	Worlds       int            `json:"worlds"`
	Safety       float64        `json:"safety_seconds"`
	Loaded       float64        `json:"under_load_percent"`
	Answered     float64        `json:"acknowledging_percent"`
	Rest         float64        `json:"longest_way_to_rest_seconds"`
	Acknowledged int            `json:"acknowledged_records"`
	Injected     int            `json:"faults_injected"`
	Faults       map[string]int `json:"faults"`
	Seconds      float64        `json:"duration_seconds"`
	Findings     []struct {
		Seed    uint64 `json:"seed"`
		Finding string `json:"finding"`
	} `json:"findings"`
}

// add sums up, with shares by the time that they are of.
func (t *totals) add(o totals) {
	share := func(a, b float64) float64 { return (a*t.Safety + b*o.Safety) / (t.Safety + o.Safety) }
	t.Loaded, t.Answered = share(t.Loaded, o.Loaded), share(t.Answered, o.Answered)
	t.Worlds, t.Safety, t.Rest = t.Worlds+o.Worlds, t.Safety+o.Safety, max(t.Rest, o.Rest)
	t.Acknowledged, t.Injected, t.Seconds = t.Acknowledged+o.Acknowledged, t.Injected+o.Injected, t.Seconds+o.Seconds
	t.Findings = append(t.Findings, o.Findings...)
	for kind, n := range o.Faults {
		t.Faults[kind] += n
	}
}

// lacks says what the run has not shown yet; empty: nothing.
func (t *totals) lacks(want least) string {
	if t.Worlds < want.worlds || t.Injected < want.faults || t.Acknowledged < want.acknowledged || int(t.Loaded) < want.loaded {
		return fmt.Sprintf("%d worlds, %d faults, %d records acknowledged, %.0f %% under load: want %+v",
			t.Worlds, t.Injected, t.Acknowledged, t.Loaded, want)
	}
	if got := t.Faults[operator]; got < want.operated {
		return fmt.Sprintf("%d worlds had an operator, want %d or more", got, want.operated)
	}
	if rare := t.rare(want); len(rare) > 0 {
		return fmt.Sprintf("%s happened %d times, want %d or more", rare[0], t.Faults[rare[0]], want.each)
	}
	return ""
}

// rare lists the kinds of faults that have not happened often enough yet.
func (t *totals) rare(want least) []string {
	return slices.DeleteFunc(sim.Faults(), func(kind string) bool { return kind == progress || t.Faults[kind] >= want.each })
}

// nextKinds are the kinds of faults of the next part; nil: each seed chooses. Seeds give only one
// world in five an operator, so parts with one are put in whenever those fall behind their share.
// When there are enough worlds, the kinds that are still rare are asked for.
func (t *totals) nextKinds(want least, seed uint64) []string {
	if t.Faults[operator]*want.worlds < want.operated*min(t.Worlds+part, want.worlds) {
		return besideOthers(operator, seed)
	}
	rare := t.rare(want)
	if t.Worlds < want.worlds || len(rare) == 0 {
		return nil
	}
	if slices.Contains(rare, compaction) {
		return []string{compaction, "kill"}
	}
	if slices.Contains(rare, growth) {
		return besideOthers(growth, seed)
	}
	return rare
}

// besideOthers is one kind of world with half of the other faults.
func besideOthers(world string, seed uint64) []string {
	r := rand.New(rand.NewPCG(seed, 0))
	others := slices.DeleteFunc(sim.Faults(), func(kind string) bool {
		return kind == operator || kind == compaction || kind == growth || kind == progress || r.IntN(2) == 0
	})
	return append(others, world)
}

// simulate runs the command; with a finding its status is 10.
func simulate(t *testing.T, args ...string) (got totals) {
	t.Helper()
	// Worlds have a time of their own; the brokers of other suites beside them do not.
	cmd := exec.CommandContext(t.Context(), "nice", append([]string{"-n", "5", rig.Binary(t), "sim", "--output", "json"}, args...)...)
	cmd.Env = append(os.Environ(), "GOGC=400") // memory for time: there is enough
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if len(out) == 0 || !json.Valid(out) || err != nil {
		t.Logf("%s\n%s%s", strings.Join(cmd.Args[1:], " "), errs.String(), out)
	}
	if jsonErr := json.Unmarshal(out, &got); jsonErr != nil {
		t.Fatalf("%v, %v", err, jsonErr)
	}
	var exit *exec.ExitError
	if found := len(got.Findings) > 0; found != (errors.As(err, &exit) && exit.ExitCode() == 10) || !found && err != nil {
		t.Fatalf("%d findings, and the command ends with %v", len(got.Findings), err)
	}
	return got
}

// TestNothingIsLostInManyWorlds is the campaign.
func TestNothingIsLostInManyWorlds(t *testing.T) {
	want := small
	if rig.Full() {
		want = full
	}
	campaign(t, want, "clusters in memory (holdfast sim): faults drawn from seeds, then peace; everything acknowledged is readable")
}

func TestOperatorDeletesNothingInManyWorlds(t *testing.T) {
	if !rig.Full() {
		t.Skip("part of the full run: a small one has its operator in TestNothingIsLostInManyWorlds")
	}
	campaign(t, operated, "clusters in memory with an operator: only what the settings ask for is gone")
}

// campaign runs worlds until they have shown what is wanted, or one has a finding.
func campaign(t *testing.T, want least, what string) {
	t.Helper()
	seed := rig.Seed(t) % 1_000_000_000
	got := totals{Faults: map[string]int{}}
	for got.Worlds < worldsFactor*want.worlds && len(got.Findings) == 0 && got.lacks(want) != "" {
		first := seed + uint64(got.Worlds)
		var asked []string
		if kinds := got.nextKinds(want, first); kinds != nil {
			asked = []string{"--faults", strings.Join(kinds, ",")}
		}
		got.add(simulate(t, append([]string{"--seed", fmt.Sprint(first), "--seeds", fmt.Sprint(part)}, asked...)...))
		for _, f := range got.Findings {
			t.Errorf("seed %d, with %q: %s", f.Seed, asked, f.Finding)
		}
	}
	if why := got.lacks(want); why != "" && len(got.Findings) == 0 {
		t.Errorf("the run shows too little: %s", why)
	}
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(got.Faults)) {
		if slices.Contains(sim.Faults(), kind) {
			kinds = append(kinds, fmt.Sprintf("%s %d", kind, got.Faults[kind]))
		}
	}
	rig.Record(t, rig.Result{What: what, Seed: seed, Rounds: got.Worlds,
		Acknowledged: int64(got.Acknowledged), Lost: int64(len(got.Findings)), Seconds: got.Seconds,
		Figures: fmt.Sprintf("%d faults: %s; %.1f simulated hours, %.0f %% under load, %.0f %% with acknowledgements; "+
			"longest way to rest %.1f s",
			got.Injected, strings.Join(kinds, ", "), got.Safety/3600, got.Loaded, got.Answered, got.Rest)})
}

// TestWorldCatchesAPlantedFault proves the checkers.
func TestWorldCatchesAPlantedFault(t *testing.T) {
	const plant = "ack-before-sync"
	got := simulate(t, "--planted", plant, "--seed", fmt.Sprint(sim.PlantFrom(plant)), "--seeds", fmt.Sprint(sim.PlantSeeds(plant)))
	if len(got.Findings) == 0 {
		t.Fatalf("%d worlds found nothing", got.Worlds)
	}
	rig.Record(t, rig.Result{What: "planted fault " + plant + ": caught by holdfast sim", Rounds: got.Worlds, Acknowledged: int64(got.Acknowledged), Lost: int64(len(got.Findings)),
		Figures: got.Findings[0].Finding, Seconds: got.Seconds})
}

// The full run looks for every planted fault from a random seed, a few worlds of each in
// turn, until the time for all of them is over.
const (
	plantsTime = 3 * time.Minute
	plantPart  = 20
)

// hunt is the search for one planted fault.
type hunt struct {
	plant        string
	worlds       int
	acknowledged int
	seconds      float64
	found        string // what the checkers said; empty: nothing yet
}

// look runs so many worlds from a seed on, one after the other. When one shows the fault
// it runs those up to that one again, so that the time and the records are theirs alone.
func (h *hunt) look(t *testing.T, seed uint64, worlds int) {
	t.Helper()
	run := func(worlds int) totals {
		return simulate(t, "--planted", h.plant, "--workers", "1", "--seed", fmt.Sprint(seed), "--seeds", fmt.Sprint(worlds))
	}
	got := run(worlds)
	if len(got.Findings) > 0 {
		got = run(int(got.Findings[0].Seed-seed) + 1)
		if len(got.Findings) != 1 {
			t.Fatalf("%s from seed %d: %d findings when it runs again up to the first, want that one", h.plant, seed, len(got.Findings))
		}
		h.found = got.Findings[0].Finding
	}
	h.worlds += got.Worlds
	h.acknowledged += got.Acknowledged
	h.seconds += got.Seconds
}

// TestEveryPlantedFaultIsFound says how long the checkers take to find each.
func TestEveryPlantedFaultIsFound(t *testing.T) {
	if !rig.Full() {
		t.Skip("part of the full run")
	}
	seed := rig.Seed(t) % 1_000_000_000
	var all []*hunt
	for _, name := range sim.Plants() {
		all = append(all, &hunt{plant: name})
	}
	open := slices.Clone(all)
	rig.Binary(t) // to build it is not part of the search
	for began := time.Now(); len(open) > 0 && time.Since(began) < plantsTime; {
		for _, h := range open {
			h.look(t, seed+uint64(h.worlds), plantPart)
		}
		open = slices.DeleteFunc(open, func(h *hunt) bool { return h.found != "" })
	}
	for _, h := range all {
		how, from := "from a random seed", seed
		if h.found == "" {
			how = fmt.Sprintf("from a known seed; from a random one not in %d worlds, %.0f s", h.worlds, h.seconds)
			*h, from = hunt{plant: h.plant}, sim.PlantFrom(h.plant)
			for h.found == "" && h.worlds < sim.PlantSeeds(h.plant) {
				h.look(t, from+uint64(h.worlds), plantPart)
			}
		}
		if h.found == "" {
			t.Errorf("%s: %d worlds found nothing, %s", h.plant, h.worlds, how)
			continue
		}
		rig.Record(t, rig.Result{What: fmt.Sprintf("planted fault %s (%s): found by holdfast sim in world %d after %.1f s, %s", h.plant, sim.PlantText(h.plant), h.worlds, h.seconds, how),
			Seed: from, Rounds: h.worlds, Acknowledged: int64(h.acknowledged), Lost: 1, Figures: h.found, Seconds: h.seconds})
	}
}
