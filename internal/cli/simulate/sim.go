package simulate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/sim"
)

const simLong = `Simulate clusters of brokers in memory, with faults that are chosen by a seed: disks that lose
what was not synced, a network that loses, delays and repeats messages, and processes that
die at the worst moment. After every event, checkers look for acknowledged writes that could
be lost. At the end all faults stop, and every acknowledged record must be readable.

Each seed also draws its own mix of features, such as transactions, compaction, moves and
retention that waits for groups. The report says which pairs of features and faults have had an
effect in the same world.

The same seed gives the same run. The exit status is 10 if a checker found a problem; --trace
shows what led to it. If interrupted, sim reports the results so far and exits with 11.`

const simExample = `  holdfast sim --seeds 1000
  holdfast sim --seed 4711 --trace
  holdfast sim --planted ack-before-sync --seeds 100    a broker that lies must be caught`

// simFlags are the flags of sim.
type simFlags struct {
	seed, seeds uint64
	steps       int
	faults      []string
	planted     string
	workers     int
	trace       bool
}

func (a *app) simCommand() *cobra.Command {
	var f simFlags
	c := &cobra.Command{Use: "sim", Short: "Simulate clusters with faults, to find bugs in replication", Long: simLong,
		Example: simExample, Args: command.ArgRange(0, 0)}
	c.Flags().Uint64Var(&f.seed, "seed", 0, "the first seed")
	c.Flags().Uint64Var(&f.seeds, "seeds", 1, "how many seeds to run, starting with --seed")
	c.Flags().IntVar(&f.steps, "steps", sim.StepsDefault, "events before all faults stop")
	c.Flags().StringSliceVar(&f.faults, "faults", nil, "only these kinds of faults (default: chosen by the seed), from: "+strings.Join(sim.Faults(), ", "))
	c.Flags().StringVar(&f.planted, "planted", "", "break a rule of the brokers, which the checkers must notice. One of: "+strings.Join(sim.Plants(), ", "))
	c.Flags().IntVar(&f.workers, "workers", 2, "simulations to run in parallel")
	c.Flags().BoolVar(&f.trace, "trace", false, "print every event; only for one seed")
	a.OutputFlag(c)
	c.RunE = command.Run(func(cmd *cobra.Command, _ []string) error { return a.simulate(cmd.Context(), &f) })
	return c
}

// simView is what sim prints as data.
type simView struct {
	Seed            uint64         `json:"seed"`
	Worlds          int            `json:"worlds"`
	Events          int            `json:"events"`
	SafetySeconds   float64        `json:"safety_seconds"`
	UnderLoad       int            `json:"under_load_percent"`
	Acknowledging   int            `json:"acknowledging_percent"`
	RestSeconds     float64        `json:"longest_way_to_rest_seconds"`
	Acknowledged    int            `json:"acknowledged_records"`
	Read            int            `json:"read_records"`
	Leaderships     int            `json:"leaderships"`
	FaultsInjected  int            `json:"faults_injected"`
	Faults          map[string]int `json:"faults"`
	Happened        map[string]int `json:"worlds_by_feature"`
	PairsMet        []sim.Pair     `json:"pairs_met"`
	PairsNeverMet   []sim.Pair     `json:"pairs_never_met"`
	DurationSeconds float64        `json:"duration_seconds"`
	Findings        []simFinding   `json:"findings"`
}

type simFinding struct {
	Seed    uint64 `json:"seed"`
	Finding string `json:"finding"`
	Digest  string `json:"digest"`
}

// findingsMax is after how many findings a run ends.
const findingsMax = 10

func (a *app) simulate(ctx context.Context, f *simFlags) error {
	if err := f.check(); err != nil {
		return err
	}
	fmt.Fprintf(a.Streams.Err, "seed %d, %s of %s, version %s\n",
		f.seed, units.Plural(f.seeds, "world"), units.Plural(f.steps, "event"), a.Version)
	began := clock.Real{}.Now()
	o := sim.Options{Seed: f.seed, Steps: f.steps, Faults: f.faults, Planted: f.planted}
	if f.trace {
		o.Trace = func(line string) { fmt.Fprintln(a.Streams.Err, line) }
	}
	ctx, cancel := a.Interruptible(ctx)
	defer cancel()
	var total sim.Total
	sim.Campaign(o, f.seeds, f.workers, func(r sim.Result) bool {
		total.Add(r)
		return len(total.Failed) < findingsMax && ctx.Err() == nil
	})
	view := viewOfSim(f, &total)
	view.DurationSeconds = clock.Real{}.Since(began).Seconds()
	err := a.Print(command.Listing{Value: view, Text: func(bool) error { return a.simText(f, &view, &total) }})
	switch {
	case err != nil:
		return err
	case len(view.Findings) > 0:
		return command.Exit(command.ExitBad)
	case uint64(total.Worlds) < f.seeds:
		fmt.Fprintf(a.Streams.Err, "interrupted after %s of %d\n", units.Plural(total.Worlds, "world"), f.seeds)
		return command.Exit(command.ExitUnknown)
	}
	return nil
}

func (f *simFlags) check() error {
	for _, kind := range f.faults {
		if !slices.Contains(sim.Faults(), kind) {
			return failure.Usagef("unknown kind of fault %q; choose from: %s", kind, strings.Join(sim.Faults(), ", "))
		}
	}
	switch {
	case f.planted != "" && !slices.Contains(sim.Plants(), f.planted):
		return failure.Usagef("unknown planted fault %q; choose from: %s", f.planted, strings.Join(sim.Plants(), ", "))
	case f.steps < 1 || f.seeds < 1:
		return failure.Usagef("a run needs at least one seed and one step")
	case f.trace && f.seeds > 1:
		return failure.Usagef("--trace works only with a single seed")
	}
	return nil
}

// features are those that can meet in this run.
func (f *simFlags) features() []string {
	if f.faults == nil {
		return sim.Mixed()
	}
	return slices.DeleteFunc(sim.Faults(), func(name string) bool { return !slices.Contains(f.faults, name) })
}

func viewOfSim(f *simFlags, t *sim.Total) simView {
	v := simView{Seed: f.seed, Worlds: t.Worlds, Events: t.Steps, SafetySeconds: t.Safety.Seconds(), UnderLoad: t.Share(t.Loaded), Acknowledging: t.Share(t.Answered), RestSeconds: t.Longest.Seconds(),
		Acknowledged: t.Acknowledged, Read: t.Read, Leaderships: t.Epochs, FaultsInjected: t.Injected(), Faults: maps.Clone(t.Faults), Findings: []simFinding{}}
	v.PairsMet, v.PairsNeverMet = t.Meetings.Pairs(f.features())
	v.Happened = map[string]int{}
	for _, name := range f.features() {
		v.Happened[name] = t.Meetings.Worlds(name)
	}
	for _, r := range t.Failed {
		v.Findings = append(v.Findings, simFinding{Seed: r.Seed, Finding: r.Finding, Digest: fmt.Sprintf("%016x", r.Digest)})
	}
	return v
}

func (a *app) simText(f *simFlags, v *simView, t *sim.Total) error {
	fmt.Fprint(a.Streams.Out, t, t.Meetings.Report(f.features()))
	fmt.Fprintf(a.Streams.Out, "in %.1f s\n", v.DurationSeconds)
	for _, x := range v.Findings {
		fmt.Fprintf(a.Streams.Out, "seed %d: %s\n", x.Seed, x.Finding)
	}
	return nil
}
