package worlds_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sizetest"
)

// These environment variables select which worlds run. A world is one seeded simulation of a cluster with features
// and faults.
const (
	countVariable   = "HOLDFAST_WORLDS"
	seedVariable    = "HOLDFAST_WORLDS_SEED"   // seed of the first world
	repeatVariable  = "HOLDFAST_WORLDS_REPEAT" // how often each seed runs
	withVariable    = "HOLDFAST_WORLDS_WITH"   // features, faults and layouts that the worlds must have
	forVariable     = "HOLDFAST_WORLDS_FOR"    // no new world starts after this duration
	keepVariable    = "HOLDFAST_WORLDS_KEEP"   // "1" also keeps the traces of passing worlds
	plantedVariable = "HOLDFAST_FAULT"
	dirVariable     = "HOLDFAST_WORLD_DIR" // dirVariable names the trace directory. It is set only in a world's child process.
)

const (
	worldsSmall, worldsFull = 6, 1000
	// findingsMax is the number of failed worlds that ends a campaign, because each of them leaves a trace on disk.
	findingsMax = 20
)

// campaign runs many worlds, one per CPU at a time.
type campaign struct {
	first          uint64
	count, repeats int
	with           []string
	planted        string
	limit          time.Duration // 0 means no limit
	findingsMax    int

	mu       sync.Mutex
	begun    int
	ended    []outcome
	findings []finding
	cpu      time.Duration
}

type finding struct {
	seed      uint64
	text, dir string
}

func campaignOfEnvironment(t *testing.T) *campaign {
	number := func(text string) uint64 {
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	first := sizetest.Pick("1", fmt.Sprint(time.Now().Unix()*worldsFull))
	limit, err := time.ParseDuration(cmp.Or(os.Getenv(forVariable), "0"))
	if err != nil {
		t.Fatal(err)
	}
	c := &campaign{first: number(cmp.Or(os.Getenv(seedVariable), os.Getenv("HOLDFAST_RIG_SEED"), first)),
		count:   int(number(cmp.Or(os.Getenv(countVariable), fmt.Sprint(sizetest.Pick(worldsSmall, worldsFull))))),
		repeats: int(number(cmp.Or(os.Getenv(repeatVariable), "1"))), with: listOf(os.Getenv(withVariable)),
		planted: os.Getenv(plantedVariable), limit: limit, findingsMax: findingsMax}
	for _, name := range c.with {
		if !slices.Contains(allNames(), name) && !slices.Contains(allLayouts(), layout(name)) {
			t.Fatalf("%s names %q; there are %s, and the layouts %v", withVariable, name, strings.Join(allNames(), ", "), allLayouts())
		}
	}
	return c
}

// No seeded world may find a violation. In a full campaign, every pair of features and faults must occur together
// in some world.
func TestWorlds(t *testing.T) {
	sizetest.Slow(t)
	c, began := campaignOfEnvironment(t), time.Now()
	c.run(t)
	c.report(t)
	pairs := c.pairs()
	if rarest := pairs[0]; len(c.ended) >= worldsFull && rarest.worlds == 0 {
		t.Errorf("%s and %s have never met", rarest.one, rarest.other)
	}
	result := rig.Result{What: "real brokers in one process, with drawn features, faults and commands", Seed: c.first,
		Rounds: len(c.ended), Other: int64(len(c.findings)), Figures: c.figures(pairs), Seconds: time.Since(began).Seconds()}
	for _, o := range c.ended {
		result.Acknowledged += o.Acknowledged
	}
	rig.Record(t, result)
}

// report fails the test for each finding.
func (c *campaign) report(t *testing.T) {
	t.Helper()
	for _, f := range c.findings {
		t.Errorf("seed %d: %s\n  its trace: %s\n  again: %s", f.seed, f.text, f.dir, c.again(f.seed))
	}
}

// again returns the shell command that reruns the world with this seed 20 times.
func (c *campaign) again(seed uint64) string {
	variables, tags := fmt.Sprintf("%s=%d %s=1 %s=20", seedVariable, seed, countVariable, repeatVariable), ""
	if len(c.with) > 0 {
		variables += " " + withVariable + "=" + strings.Join(c.with, ",")
	}
	if c.planted != "" {
		variables, tags = variables+" "+plantedVariable+"="+c.planted, " -tags faults"
	}
	return variables + " go test" + tags + " -count 1 -run '^TestWorlds$' ./tests/worlds"
}

func (c *campaign) run(t *testing.T) {
	began := time.Now()
	var lanes sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		lanes.Go(func() {
			for seed, ok := c.nextSeed(began); ok; seed, ok = c.nextSeed(began) {
				if err := c.runWorld(t, seed); err != nil {
					t.Errorf("seed %d: %v", seed, err)
					return
				}
			}
		})
	}
	lanes.Wait()
}

func (c *campaign) nextSeed(began time.Time) (seed uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.begun == c.count*c.repeats || len(c.findings) >= c.findingsMax || c.limit > 0 && time.Since(began) > c.limit {
		return 0, false
	}
	c.begun++
	return c.first + uint64((c.begun-1)/c.repeats), true
}

// runWorld runs one world in a child process, with as many CPUs as its plan says.
func (c *campaign) runWorld(t *testing.T, seed uint64) error {
	dir, err := os.MkdirTemp("", fmt.Sprintf("holdfast-world-%d-", seed))
	if err != nil {
		return err
	}
	var said bytes.Buffer
	process := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestWorld$")
	process.Stdout, process.Stderr = &said, &said
	process.Env = append(os.Environ(), fmt.Sprint("GOMAXPROCS=", drawPlan(seed, c.with).cpus), "GOTRACEBACK=all", "GOGC=400",
		dirVariable+"="+dir,
		fmt.Sprint(seedVariable, "=", seed), withVariable+"="+strings.Join(c.with, ","), plantedVariable+"="+c.planted)
	stuck, failure := worldWatchdog.run(process)
	if process.ProcessState == nil {
		return failure
	}
	o, err := readOutcome(dir)
	if o.Finding == "" && (failure != nil || err != nil) {
		firstLine, _, _ := strings.Cut(said.String(), "\n")
		o.Finding = cmp.Or(stuck, fmt.Sprintf("the process has ended (%v): %s", cmp.Or(failure, err), firstLine))
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.cpu += process.ProcessState.UserTime() + process.ProcessState.SystemTime()
	if o.Finding != "" {
		t.Logf("seed %d has a finding: %s", seed, dir)
		c.findings = append(c.findings, finding{seed, o.Finding, dir})
		return os.WriteFile(filepath.Join(dir, "process.log"), said.Bytes(), 0o644)
	}
	c.ended = append(c.ended, o)
	if os.Getenv(keepVariable) == "1" {
		t.Logf("seed %d: %s", seed, dir)
		return nil
	}
	return os.RemoveAll(dir)
}

func readOutcome(dir string) (o outcome, _ error) {
	text, err := os.ReadFile(filepath.Join(dir, outcomeName))
	if err != nil {
		return o, err
	}
	return o, json.Unmarshal(text, &o)
}

// pair is two features or faults, and the number of worlds in which both had an effect.
type pair struct {
	one, other string
	worlds     int
}

// pairs returns all pairs of features and faults, the rarest first.
func (c *campaign) pairs() (all []pair) {
	names := allNames()
	for i, one := range names {
		for _, other := range names[i+1:] {
			p := pair{one: one, other: other}
			for _, o := range c.ended {
				if o.Met[one] && o.Met[other] {
					p.worlds++
				}
			}
			all = append(all, p)
		}
	}
	slices.SortStableFunc(all, func(a, b pair) int { return a.worlds - b.worlds })
	return all
}

func (c *campaign) figures(pairs []pair) string {
	tried, lasted := map[string]int{}, time.Duration(0)
	for _, o := range c.ended {
		lasted += o.Lasted
		for verdict, count := range o.Tried {
			tried[verdict] += count
		}
	}
	var verdicts []string
	for _, verdict := range slices.Sorted(maps.Keys(tried)) {
		verdicts = append(verdicts, fmt.Sprintf("%q %d", verdict, tried[verdict]))
	}
	met := slices.DeleteFunc(slices.Clone(pairs), func(p pair) bool { return p.worlds == 0 })
	return fmt.Sprintf("%d worlds without a finding, %.0f minutes of their time in %.0f CPU seconds; %d of %d pairs met, "+
		"the rarest (%s, %s) in %d; verdicts tried: %s", len(c.ended), lasted.Minutes(), c.cpu.Seconds(), len(met), len(pairs),
		pairs[0].one, pairs[0].other, pairs[0].worlds, strings.Join(verdicts, ", "))
}
