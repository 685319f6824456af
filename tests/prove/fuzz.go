package main

import (
	"context"
	"errors"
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
	found, err := git(rig.Root(), "grep", "--only-matching", "--extended-regexp", `^func Fuzz\w+`, "--", "*_test.go")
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
func planFuzzing(targets []string, last string) (runs []*run) {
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
		runs = append(runs, &run{suite: suite{name: target, pkg: pkg, args: args}, tests: "^$", size: small, limit: shortLimit})
	}
	return runs
}

// fuzz starts fuzz targets for the given time, continuing after the last target of the previous run. A failure needs
// no record, because Go saves the input in testdata, where it fails the package's tests.
func (r *runner) fuzz(ctx context.Context, during time.Duration) error {
	targets, err := fuzzTargets()
	if err != nil {
		return err
	}
	last, err := os.ReadFile(filepath.Join(r.store.root, fuzzedName))
	if err != nil {
		return err
	}
	began := time.Now()
	for _, x := range planFuzzing(targets, strings.TrimSpace(string(last))) {
		if time.Since(began) >= during || ctx.Err() != nil {
			break
		}
		x.execute(ctx, os.Environ(), r.out)
		if failures := x.failures(); len(failures) > 0 {
			err = errors.Join(err, fmt.Errorf("fuzz %s: %s", x.suite.pkg, failures[0]))
		}
		err = errors.Join(err, r.store.locked(func() error { return r.store.write(fuzzedName, x.suite.name+"\n") }))
	}
	return err
}
