// Package sizetest says how much a test does. By default a sweep over seeds, crash points or
// depths is small, and the same in every run. With HOLDFAST_RIG_FULL=1, which make prove sets,
// it has its full size, and what is drawn differs from run to run.
package sizetest

import (
	"flag"
	"os"
	"syscall"
	"testing"
	"time"
)

// Full reports whether tests have their full size.
func Full() bool { return os.Getenv("HOLDFAST_RIG_FULL") == "1" }

// Pick returns full where tests have their full size, and small elsewhere.
func Pick[T any](small, full T) T {
	if Full() {
		return full
	}
	return small
}

// Work returns the CPU time that the process spends outside of the kernel while f runs. Unlike the
// time on the wall it does not grow on a busy machine. It is for telling linear work from quadratic
// work, with a limit that is far from both.
func Work(t testing.TB, f func()) time.Duration {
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

// SkipSweep skips a test under -short, which is for the race detector. It is for tests that
// repeat what others do with many seeds, wrong bits or mutants: they show the detector nothing new.
func SkipSweep(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("a sweep: runs without -short")
	}
}

// FixRapidSeed makes the checks of pgregory.net/rapid draw the same cases in every run, except
// at full size, where rapid draws a seed and prints it with a failure. Call it from an init
// function, so that -rapid.seed still wins.
func FixRapidSeed() {
	if Full() || os.Getenv("RAPID_SEED") != "" {
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic("sizetest: the tests of this package do not use rapid: " + err.Error())
	}
}
