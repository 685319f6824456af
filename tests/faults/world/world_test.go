//go:build rig

package world_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"holdfast/internal/sim"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// A world has about 15 faults and 1,500 acknowledged records. A run has to show half of that.
const (
	worldsSmall, worldsFull = 20, 2000
	faultsEach, recordsEach = 7, 750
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
	Happened     map[string]int `json:"worlds_by_feature"`
	Met          []sim.Pair     `json:"pairs_met"`
	NeverMet     []sim.Pair     `json:"pairs_never_met"`
	Seconds      float64        `json:"duration_seconds"`
	Findings     []struct {
		Seed    uint64 `json:"seed"`
		Finding string `json:"finding"`
	} `json:"findings"`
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
	if !json.Valid(out) {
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

// TestNothingIsLostInManyWorlds is the campaign. In a full one every pair of features has to meet.
func TestNothingIsLostInManyWorlds(t *testing.T) {
	seed, worlds := rig.Seed(t)%1_000_000_000, rig.Rounds(t, worldsSmall, worldsFull)
	got := simulate(t, "--seed", fmt.Sprint(seed), "--seeds", fmt.Sprint(worlds))
	for _, f := range got.Findings {
		t.Errorf("holdfast sim --seed %d: %s", f.Seed, f.Finding)
	}
	if got.Injected < worlds*faultsEach || got.Acknowledged < worlds*recordsEach || got.Loaded < 80 || len(got.Met) == 0 {
		t.Fatalf("the run shows too little: %d worlds, %d faults, %d records acknowledged, %.0f %% under load, %d pairs",
			got.Worlds, got.Injected, got.Acknowledged, got.Loaded, len(got.Met))
	}
	if worlds >= worldsFull && len(got.NeverMet) > 0 {
		t.Errorf("these features have met in none of %d worlds: %q", got.Worlds, got.NeverMet)
	}
	var features []string
	for _, name := range sim.Mixed() {
		features = append(features, fmt.Sprintf("%s %d", name, got.Happened[name]))
	}
	rig.Record(t, rig.Result{What: "clusters in memory (holdfast sim), with features and faults mixed by seeds", Seed: seed,
		Rounds: got.Worlds, Acknowledged: int64(got.Acknowledged), Lost: int64(len(got.Findings)), Seconds: got.Seconds,
		Figures: fmt.Sprintf("%d of %d pairs met, the rarest (%s) in %d worlds; worlds by feature: %s; %d faults in %.1f simulated hours, "+
			"%.0f %% with acknowledgements; longest way to rest %.1f s", len(got.Met), len(got.Met)+len(got.NeverMet), got.Met[0],
			got.Met[0].Worlds, strings.Join(features, ", "), got.Injected, got.Safety/3600, got.Answered, got.Rest)})
}

// TestWorldCatchesAPlantedFault proves the checkers.
func TestWorldCatchesAPlantedFault(t *testing.T) {
	const plant = "ack-before-sync"
	got := simulate(t, "--planted", plant, "--seeds", "10")
	if len(got.Findings) == 0 {
		t.Fatalf("%d worlds found nothing", got.Worlds)
	}
	rig.Record(t, rig.Result{What: "planted fault " + plant + ": caught by holdfast sim", Rounds: got.Worlds, Acknowledged: int64(got.Acknowledged), Lost: int64(len(got.Findings)),
		Figures: got.Findings[0].Finding, Seconds: got.Seconds})
}

// TestEveryPlantedFaultIsFound says how long the checkers take to find each, from a random seed.
func TestEveryPlantedFaultIsFound(t *testing.T) {
	if !rig.Full() {
		t.Skip("part of the full run")
	}
	seed := rig.Seed(t) % 1_000_000_000
	for _, name := range sim.Plants() {
		began := time.Now()
		total, found := sim.Hunt(name, seed)
		if !found {
			t.Errorf("%s is not found in %d worlds from seed %d; findings: %+v", name, total.Worlds, seed, total.Failed)
			continue
		}
		rig.Record(t, rig.Result{What: fmt.Sprintf("planted fault %s (%s): found in world %d", name, sim.PlantText(name), total.Worlds),
			Seed: seed, Rounds: total.Worlds, Acknowledged: int64(total.Acknowledged), Lost: 1, Figures: total.Failed[0].Finding,
			Seconds: time.Since(began).Seconds()})
	}
}
