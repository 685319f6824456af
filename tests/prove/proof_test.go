package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

func TestProofNamesWhatWasNotShown(t *testing.T) {
	p := proof{commit: "abc", absent: []string{"young"}, runs: []outcome{{
		suite: suite{name: "powercut"}, passed: 1, skipped: 1, small: true,
		results: []rig.Result{
			{Test: "TestA", What: "cut | power", Rounds: 50, Acknowledged: 7, Seed: 9},
			{Test: "TestB", NotShown: "no loop device"},
			{Test: "TestC", What: "planted fault x: caught", Lost: 3},
			{Test: "TestD", What: "y", Failed: true},
		},
	}}}
	text := p.report()
	for _, want := range []string{
		"commit: abc", "| young | **not run** |", "| powercut (small counts) | 1 | 0 | 1 |", "| TestA | cut / power | 50 | 7 | 0 | 0 | 0 |  | 9 |", "| holds |",
		"NOT SHOWN TestB: no loop device", "| caught |", "| **FAILED** |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the proof lacks %q:\n%s", want, text)
		}
	}
}

// The page has a row for each promise, and names what failed or was not run.
func TestPageOfPromises(t *testing.T) {
	of := func(name string, results ...rig.Result) outcome {
		return outcome{suite: suite{name: name}, results: results}
	}
	p := proof{commit: "abc", runs: []outcome{
		{suite: suite{name: "unit"}, passed: 6247},
		of("kill9", rig.Result{Test: "TestKillNothingIsLost", Rounds: 200, Acknowledged: 1000},
			rig.Result{Test: "TestKillCatchesPlantedFaults/x", What: "planted fault x", Lost: 9}),
		of("cluster", rig.Result{Test: "TestKillNothingIsLost", Rounds: 300, Acknowledged: 234567},
			rig.Result{Test: "TestRollingRestart", Failed: true}),
		of("failover", rig.Result{Test: "TestGaps/leader_killed", Rounds: 30, Acknowledged: 5, Figures: "p50 45ms; another leader"}),
		of("powercut", rig.Result{Test: "TestPowerCutNothingIsLost", NotShown: "no loop device"}),
	}}
	p.runs[2].small = true
	text := p.page()
	for _, want := range []string{
		"| `cluster,kill9` | 235,567 writes acknowledged, 0 lost, 0 stored twice, 500 rounds |",
		"**FAILED**: cluster TestRollingRestart |",
		"| leader killed: p50 45ms |",
		"| 1 faults caught<br>**not run**: cluster, groups, powercut, compat, compat3, world, compact, operator |",
		"NOT SHOWN: TestPowerCutNothingIsLost: no loop device",
		"| `restart` | **not tried** in this run |",
		"6,247 tests pass, 0 fail",
		"cluster (small counts)",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q:\n%s", want, text)
		}
	}
}

// Each test of the rigs belongs to one promise, and each promise names tests that exist.
func TestPromisesHaveTheTests(t *testing.T) {
	shown := map[string]int{}
	for _, s := range suites {
		files, err := filepath.Glob(filepath.Join(rig.Root(), s.pkg, "*_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasPrefix(string(b), "//go:build rig") {
				continue
			}
			for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(t `).FindAllStringSubmatch(string(b), -1) {
				in := 0
				for _, p := range promises {
					if slices.Contains(strings.Fields(p.tests), m[1]) {
						shown[m[1]]++
						in++
					}
				}
				if in != 1 {
					t.Errorf("%s of %s belongs to %d promises; add it to one in promises.go", m[1], s.pkg, in)
				}
			}
		}
	}
	for _, p := range promises {
		for _, test := range strings.Fields(p.tests) {
			if shown[test] == 0 {
				t.Errorf("%q names %s, which no suite has", p.text, test)
			}
		}
		for name := range strings.SplitSeq(p.suites, ",") {
			if !slices.ContainsFunc(suites, func(s suite) bool { return s.name == name }) {
				t.Errorf("%q names the suite %s, which does not exist", p.text, name)
			}
		}
	}
}

// What has passed with full counts on a commit counts in a later run of the rest, and
// nothing else does.
func TestKeptOutcomes(t *testing.T) {
	commit := "test-of-kept-outcomes"
	defer os.RemoveAll(filepath.Dir(keptName(commit, "x")))
	good := outcome{suite: suite{name: "good"}, began: time.Unix(0, 0), passed: 3, results: []rig.Result{{Test: "TestA", Acknowledged: 7}}}
	small, failed := good, good
	small.suite.name, small.small = "small", true
	failed.suite.name, failed.failed = "failed", 1
	for _, o := range []*outcome{&good, &small, &failed} {
		if err := o.keep(commit); err != nil {
			t.Fatal(err)
		}
	}
	if err := good.keep("changed **with uncommitted changes**"); err != nil || recalled("changed **with uncommitted changes**", good.suite) != nil {
		t.Errorf("the outcome of a changed tree is kept: %v", err)
	}
	got := recalled(commit, good.suite)
	if got == nil || got.passed != 3 || len(got.results) != 1 || got.results[0].Acknowledged != 7 || got.name() != "good (run at 00:00)" {
		t.Errorf("recalled %+v", got)
	}
	if onTop := (&outcome{suite: good.suite, onTop: true}).name(); !strings.Contains(onTop, "what the commit of this file changes") {
		t.Errorf("a suite that ran with changes is called %q", onTop)
	}
	if recalled(commit, small.suite) != nil || recalled(commit, failed.suite) != nil || recalled("other", good.suite) != nil {
		t.Error("what was small, failed or of another commit counts")
	}
}

func TestCountOfEvents(t *testing.T) {
	var o outcome
	var shown strings.Builder
	o.count(strings.NewReader(`{"Action":"output","Test":"TestB","Output":"why\n"}
{"Action":"output","Test":"TestA","Output":"chatter\n"}
{"Action":"output","Test":"TestB","Output":"--- FAIL: TestB\n"}
{"Action":"pass","Test":"TestA"}
{"Action":"fail","Test":"TestB"}
{"Action":"skip","Test":"TestC"}
{"Action":"pass","Package":"x"}
not json
`), &shown, false)
	if o.passed != 1 || o.failed != 1 || o.skipped != 1 {
		t.Errorf("counted %d, %d, %d", o.passed, o.failed, o.skipped)
	}
	if got := shown.String(); got != "why\n--- FAIL: TestB\nnot json\n" {
		t.Errorf("shown %q", got)
	}
}

// TestSuitesDoNotShare: what runs side by side has names and ports of
// its own.
func TestSuitesDoNotShare(t *testing.T) {
	seen, end := map[string]bool{}, rig.PortsFirst
	for i, s := range suites {
		if seen[s.name] {
			t.Errorf("two suites are called %s", s.name)
		}
		seen[s.name] = true
		var first, count int
		if _, err := fmt.Sscanf(portsOf(i), rig.PortsVariable+"=%d+%d", &first, &count); err != nil || first < end || count < 500 {
			t.Errorf("%s has the ports %s (%v), those before %d are taken", s.name, portsOf(i), err, end)
		}
		end = first + count
	}
}
