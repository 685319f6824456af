// Command changed prints the packages whose tests may be affected by a change. `make changed` uses it.
//
//	go run ./tools/changed HEAD   uncommitted changes
//	go run ./tools/changed main   uncommitted changes, and commits since the branch left main
//
// It follows imports only, so it misses a test that reads the files of a package without importing that package.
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

// lintPackage is affected by every change, because its tests read every file of the repository.
const lintPackage = module + "/tools/lint"

// repoFileReaders are the directories whose tests read files that belong to no package, such as the manual, the
// Makefile and .ci.
var repoFileReaders = []string{module + "/tools/", module + "/tests/release/", module + "/tests/prove", module + "/tests/performance/bench"}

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

// graph maps each package to all packages that the package or its tests import, directly or indirectly.
type graph map[string][]string

// parse builds the import graph from the output of `go list -test`. That output names a package up to four times:
// as "p", as its test binary "p.test", and as that binary's "p [p.test]" and "p_test [p.test]".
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

// touchedBy returns the sorted list of packages that must be tested after the given files have changed.
func (g graph) touchedBy(files []string) (touched []string) {
	for pkg := range g {
		if pkg == lintPackage || slices.ContainsFunc(files, func(file string) bool { return g.touches(file, pkg) }) {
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
		return slices.ContainsFunc(repoFileReaders, func(folder string) bool { return strings.HasPrefix(pkg, folder) })
	case strings.HasSuffix(file, "_test.go"):
		return pkg == owner
	}
	return pkg == owner || slices.Contains(g[pkg], owner)
}

// owner returns the package in the file's directory or in its nearest parent, which covers test data and embedded
// files. It returns "" if there is none. A deleted package that is still imported also counts, so that its
// importers are tested and fail.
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
