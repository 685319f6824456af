package main

import (
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// addedKind is the only kind in a draw with -since.
const addedKind = "added"

var (
	// hunkHeader matches the start of a hunk in a diff, and captures the first line and the number of lines in the new file.
	hunkHeader = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)
	// testCode matches the paths of tests, of their data, and of packages that only help tests, such as hosttest.
	testCode      = regexp.MustCompile(`_test\.go$|/testdata/|test/[^/]+$`)
	generatedCode = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.$`)
)

// readAdded returns the conditions of the product code that begin on a line which was added or changed after the commit.
// It leaves out test code, generated code, and files that are not built on this platform.
func readAdded(repo, commit string) (map[string][]condition, error) {
	git := exec.Command("git", "-C", repo, "diff", "--unified=0", "--find-renames", "--no-color", "--no-ext-diff", "--no-prefix",
		"--end-of-options", commit, "--", "internal/*.go")
	var stderr strings.Builder
	git.Stderr = &stderr
	diff, err := git.Output()
	if err != nil {
		return nil, fmt.Errorf("-since %s: %w: %s", commit, err, strings.TrimSpace(stderr.String()))
	}
	files, added, err := addedLines(string(diff))
	if err != nil {
		return nil, err
	}
	var conditions []condition
	for _, file := range files {
		found, err := productConditions(repo, file)
		if err != nil {
			return nil, err
		}
		for _, c := range found {
			if added[fileLine{file, c.line}] {
				c.kind = addedKind
				conditions = append(conditions, c)
			}
		}
	}
	if len(conditions) == 0 {
		return nil, fmt.Errorf("no condition was added since %s: name an older commit", commit)
	}
	return map[string][]condition{addedKind: conditions}, nil
}

// fileLine is a line of a file in the working tree.
type fileLine struct {
	file string
	line int
}

// addedLines reads a diff without context lines. It returns the files that still exist, and the lines that they have gained.
func addedLines(diff string) (files []string, added map[fileLine]bool, err error) {
	added = map[fileLine]bool{}
	var file string
	for line := range strings.Lines(diff) {
		if strings.HasPrefix(line, "+++ internal/") {
			file = strings.TrimSpace(strings.TrimPrefix(line, "+++ "))
			files = append(files, file)
		}
		hunk := hunkHeader.FindStringSubmatch(line)
		if hunk == nil {
			continue
		}
		first, err := strconv.Atoi(hunk[1])
		if err != nil {
			return nil, nil, err
		}
		count := 1 // git omits the number of lines if it is 1.
		if hunk[2] != "" {
			if count, err = strconv.Atoi(hunk[2]); err != nil {
				return nil, nil, err
			}
		}
		for i := range count {
			added[fileLine{file, first + i}] = true
		}
	}
	return files, added, nil
}

// productConditions returns all conditions of a file, or none if the file is not hand-written product code for this platform.
func productConditions(repo, file string) ([]condition, error) {
	if testCode.MatchString(file) {
		return nil, nil
	}
	built, err := build.Default.MatchFile(filepath.Join(repo, path.Dir(file)), path.Base(file))
	if err != nil || !built {
		return nil, err
	}
	source, err := os.ReadFile(filepath.Join(repo, file))
	if err != nil || generatedCode.Match(source) {
		return nil, err
	}
	return conditionsOf(file, source)
}
