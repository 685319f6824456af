package main

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/tests/harness/rig"
)

// fuzzedName is the path, relative to the repository's root, of the file that names the most recently fuzzed
// target.
const fuzzedName = "tests/prove/fuzzed.txt"

// fuzzTargets returns all fuzz targets as "DIRECTORY FuzzName". The list is sorted, which keeps a package's targets
// together, because each package must be recompiled for fuzzing.
func fuzzTargets() (targets []string, err error) {
	found, err := git("grep", "--only-matching", "--extended-regexp", `^func Fuzz\w+`, "--", "*_test.go")
	if err != nil {
		return nil, fmt.Errorf("list the fuzz targets: %w", err)
	}
	for line := range strings.Lines(found) {
		file, name, _ := strings.Cut(strings.TrimSpace(line), ":func ")
		targets = append(targets, "./"+path.Dir(file)+" "+name)
	}
	slices.Sort(targets)
	return targets, nil
}

// planFuzzing returns one run for each fuzz target, starting after the target `last` and wrapping around. `last`
// need not exist any more.
func planFuzzing(targets []string, last string) (runs []*outcome) {
	inPackage := map[string]int{}
	for _, target := range targets {
		inPackage[strings.Fields(target)[0]]++
	}
	next, found := slices.BinarySearch(targets, last)
	if found {
		next++
	}
	for _, target := range slices.Concat(targets[next:], targets[:next]) {
		pkg, name, _ := strings.Cut(target, " ")
		// A package's targets share a time limit. Otherwise package wire, which has a generated target for every
		// message, would use most of the fuzzing time.
		lasts := min(max(2*time.Minute/time.Duration(inPackage[pkg]), time.Second), 10*time.Second).Round(time.Second)
		args := []string{"-fuzz", "^" + name + "$", "-fuzztime", lasts.String(), "-fuzzminimizetime", "10s"}
		runs = append(runs, &outcome{suite: suite{name: target, pkg: pkg, args: args, alone: true}, tests: "^$", small: true})
	}
	return runs
}

// fuzzInTurn starts fuzz targets one after another until fuzzing's share of the budget is spent. It returns the
// turns that were started, and the name of the last target that the end of the run did not interrupt.
func fuzzInTurn(ctx context.Context, runs []*outcome, b budget, run func(context.Context, *outcome)) (turns []*turn, last string) {
	for began := time.Now(); len(turns) < len(runs) && time.Since(began) < b.share() && ctx.Err() == nil; {
		o := runs[len(turns)]
		t := &turn{runs: []*outcome{o}}
		t.take(ctx, b.turn(), run)
		turns = append(turns, t)
		if t.status != outOfBudget {
			last = o.suite.name
		}
	}
	return turns, last
}

// fuzz runs fuzz targets, continuing after the last target of the previous run, and records where it has stopped.
func fuzz(ctx context.Context, b budget, run func(context.Context, *outcome)) ([]*turn, error) {
	targets, err := fuzzTargets()
	if err != nil {
		return nil, err
	}
	before, err := os.ReadFile(filepath.Join(rig.Root(), fuzzedName))
	if err != nil {
		return nil, err
	}
	turns, last := fuzzInTurn(ctx, planFuzzing(targets, strings.TrimSpace(string(before))), b, run)
	if last == "" {
		return turns, nil
	}
	return turns, writeBelowRoot(fuzzedName, last+"\n")
}
