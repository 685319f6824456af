// Command changed prints the packages whose tests a change can affect, for make changed.
//
//	go run ./tools/changed HEAD   what is not committed yet
//	go run ./tools/changed main   that, and what was committed since the branch left main
//
// It goes by imports. A test that reads the files of a package that it does not import is not found.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

const module = "holdfast"

// houseRules reads every file of the repository.
const houseRules = module + "/tools/lint"

// readers are the folders whose tests read what is outside of all packages: the manual, the Makefile, .ci.
var readers = []string{module + "/tools/", module + "/tests/release/", module + "/tests/prove", module + "/tests/performance/bench"}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "changed:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("want one revision to compare with, such as HEAD or main; got %q", args)
	}
	edited, err := output("git", "diff", "-z", "--name-only", "--no-renames", "--merge-base", args[0], "--")
	if err != nil {
		return err
	}
	added, err := output("git", "ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return err
	}
	files := strings.FieldsFunc(edited+added, func(r rune) bool { return r == 0 })
	if len(files) == 0 {
		fmt.Fprintf(os.Stderr, "nothing has changed since %s\n", args[0])
		return nil
	}
	list, err := output("go", "list", "-e", "-test", "-f", `{{.ImportPath}},{{join .Deps ","}}`, "./...")
	if err != nil {
		return err
	}
	fmt.Println(strings.Join(parse(list).touchedBy(files), "\n"))
	return nil
}

func output(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), err)
	}
	return string(out), nil
}

// graph has every package, and all that it and its tests import, directly or not.
type graph map[string][]string

// parse reads what go list -test says. It names a package up to four times: "p", its test program
// "p.test", and for that program "p [p.test]" and "p_test [p.test]".
func parse(list string) graph {
	g := graph{}
	for line := range strings.Lines(list) {
		names := strings.Split(strings.TrimSpace(line), ",")
		if strings.Contains(names[0], " ") {
			continue
		}
		pkg := strings.TrimSuffix(names[0], ".test")
		for _, name := range names[1:] {
			imported, _, _ := strings.Cut(name, " ")
			g[pkg] = append(g[pkg], imported)
		}
	}
	return g
}

// touchedBy returns, sorted, the packages to test when the files have changed.
func (g graph) touchedBy(files []string) (touched []string) {
	for pkg := range g {
		if pkg == houseRules || slices.ContainsFunc(files, func(file string) bool { return g.touches(file, pkg) }) {
			touched = append(touched, pkg)
		}
	}
	slices.Sort(touched)
	return touched
}

func (g graph) touches(file, pkg string) bool {
	owner := g.owner(file)
	switch {
	case file == "go.mod" || file == "go.sum":
		return true
	case owner == "":
		return slices.ContainsFunc(readers, func(folder string) bool { return strings.HasPrefix(pkg, folder) })
	case strings.HasSuffix(file, "_test.go"):
		return pkg == owner
	}
	return pkg == owner || slices.Contains(g[pkg], owner)
}

// owner is the nearest package at or above the file, as for test data and embedded files; empty: none.
// A package that is deleted and still imported counts, so that its importers fail.
func (g graph) owner(file string) string {
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		candidate := module + "/" + dir
		for pkg, imports := range g {
			if pkg == candidate || slices.Contains(imports, candidate) {
				return candidate
			}
		}
	}
	return ""
}
