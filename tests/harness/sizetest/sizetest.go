// Package sizetest selects how much work a test does. By default, a test that iterates over seeds, crash points or
// depths is small and deterministic. With HOLDFAST_RIG_FULL=1, which `make prove-suites` sets, such a test runs at full
// size, and its random choices differ from run to run.
package sizetest

import (
	"flag"
	"os"
	"syscall"
	"testing"
	"time"
)

// Full reports whether tests should run at full size (HOLDFAST_RIG_FULL=1).
func Full() bool { return os.Getenv("HOLDFAST_RIG_FULL") == "1" }

// Pick returns `full` if tests run at full size, and `small` otherwise.
func Pick[T any](small, full T) T {
	if Full() {
		return full
	}
	return small
}

// CPUTime returns the user CPU time that the process spends while f runs. Unlike wall-clock time, it does not grow
// on a busy machine. Use it to distinguish linear from quadratic work, with a limit that is far from both.
func CPUTime(t testing.TB, f func()) time.Duration {
	t.Helper()
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			t.Fatal(err)
		}
		return time.Duration(u.Utime.Nano())
	}
	before := used()
	f()
	return used() - before
}

// RaceSubset reports whether tests should leave out the work that reveals no new data races. `make race` asks for that
// with HOLDFAST_RACE_SUBSET=1, because the race detector makes a test ten times as slow.
func RaceSubset() bool { return os.Getenv("HOLDFAST_RACE_SUBSET") == "1" }

// SkipSweep leaves a test out of the RaceSubset. Use it in tests that repeat other tests with many seeds, flipped bits
// or mutants.
func SkipSweep(t testing.TB) {
	t.Helper()
	if RaceSubset() {
		t.Skip("a sweep: it runs without HOLDFAST_RACE_SUBSET")
	}
}

// FixRapidSeed makes pgregory.net/rapid generate the same cases in every run. At full size it does nothing, so
// rapid picks a seed and prints that seed on failure. Call it from an init function, so that the flag -rapid.seed
// still overrides it.
func FixRapidSeed() {
	if Full() || os.Getenv("RAPID_SEED") != "" {
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic("sizetest: the tests of this package do not use rapid: " + err.Error())
	}
}

// Slow skips a test under -short. Call it in a test that takes more than about two seconds of processor time.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("a slow test: it runs without -short")
	}
}
