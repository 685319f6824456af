package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"

	"holdfast/tests/harness/rig"
)

// kept is what a suite gave with full counts on a commit, so that a full run can be
// made in parts: whoever was interrupted, or had one suite to mend outside of the
// product, runs the rest with -rest.
type kept struct {
	Began                   time.Time
	Took                    time.Duration
	Passed, Failed, Skipped int
	Results                 []rig.Result
}

// keptName is where a suite's outcome lies: beside what was built, of the commit alone.
func keptName(commit, suite string) string {
	return filepath.Join(rig.Root(), "bin", "proof", commit, suite+".json")
}

// keep writes down an outcome that may count for the proof: of full counts, passed,
// and of exactly the commit.
func (o *outcome) keep(commit string) error {
	if o.small || o.err != nil || o.failed > 0 || strings.Contains(commit, " ") {
		return nil
	}
	b, err := json.Marshal(kept{Began: o.began, Took: o.took, Passed: o.passed, Failed: o.failed, Skipped: o.skipped, Results: o.results})
	if err != nil {
		return err
	}
	name := keptName(commit, o.suite.name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, b, 0o644)
}

// recalled is the kept outcome of a suite, nil when there is none.
func recalled(commit string, s suite) *outcome {
	b, err := os.ReadFile(keptName(commit, s.name))
	if err != nil {
		return nil
	}
	var k kept
	if json.Unmarshal(b, &k) != nil {
		return nil
	}
	return &outcome{suite: s, began: k.Began, took: k.Took, passed: k.Passed, failed: k.Failed, skipped: k.Skipped, results: k.Results, earlier: true}
}
