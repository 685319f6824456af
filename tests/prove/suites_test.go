package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/harness/rig"
)

// `go test` passes if its pattern matches no test, so a renamed test would silently drop out of CI.
func TestCIRunsTestsThatExist(t *testing.T) {
	for _, s := range suites {
		if s.testsOfCI() == "" {
			continue
		}
		source := readAll(t, filepath.Join(s.pkg, "*_test.go"))
		for _, test := range strings.Fields(s.ci) {
			if !strings.Contains(source, "\nfunc "+test+"(") {
				t.Errorf("CI is to run %s of the suite %s, and %s has no such test", test, s.name, s.pkg)
			}
		}
	}
}

func TestTargetsExist(t *testing.T) {
	makefile := readAll(t, "Makefile")
	for _, s := range suites {
		if s.target != "" && !strings.Contains(makefile, "\n"+s.target+":") {
			t.Errorf("the suite %s runs make %s, and the Makefile has no such target", s.name, s.target)
		}
	}
}

func TestCIRunsOnlyItsOwnTests(t *testing.T) {
	commands := map[string][]string{}
	for _, j := range (options{ci: true}).plan(results{}, "") {
		commands[j.name] = j.runs[0].suite.command(j.runs[0].tests, shortLimit)
	}
	if got := commands["accident"]; !slices.Contains(got, "^(TestAccident)$") {
		t.Errorf("the accident is run by %q", got)
	}
	if got := commands["world"]; got == nil || slices.Contains(got, "-run") {
		t.Errorf("the worlds are run by %q", got)
	}
	if got := commands["failover"]; got != nil {
		t.Errorf("a suite that judges time is run by %q", got)
	}
}

// readAll returns the concatenated contents of the files that match the pattern, relative to the repository root.
func readAll(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(rig.Root(), pattern))
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	return all.String()
}
