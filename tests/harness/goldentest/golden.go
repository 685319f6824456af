// Package goldentest compares a test's output with a golden file, and defines the flag -update that writes such files.
//
// `make gen` passes the flag to the tests that use Text or Lines. Begin the name of a new one with TestGolden.
package goldentest

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the golden files; existing samples of stored formats are never changed")

// Text compares got with the file. With -update, it replaces the file.
func Text(tb testing.TB, file, got string) {
	tb.Helper()
	if *update {
		write(tb, file, got)
	}
	if diff := cmp.Diff(read(tb, file), got); diff != "" {
		tb.Errorf("%s differs (-want +got); to accept that, run `make gen`, or this test with -update:\n%s", file, diff)
	}
}

// Lines compares got with the lines of a file that guards compatibility, in any order. With -update, it adds the new
// lines, and drops an old line only for a new one that extends it. Any other old line stays in the file, and fails
// the test until somebody deletes it by hand.
func Lines(tb testing.TB, file string, got []string, extends func(newer, older string) bool) {
	tb.Helper()
	var want []string
	if !ShouldCreate(file) {
		want = strings.FieldsFunc(read(tb, file), func(r rune) bool { return r == '\n' })
	}
	added := without(got, want)
	var lost []string
	successors := slices.Clone(added)
	for _, older := range without(want, got) {
		if i := slices.IndexFunc(successors, func(newer string) bool { return extends(newer, older) }); i >= 0 {
			successors = slices.Delete(successors, i, i+1)
		} else {
			lost = append(lost, older)
		}
	}
	if len(lost) > 0 {
		tb.Errorf("the code no longer has these lines of %s, which older brokers, stored data or scripts may rely on. "+
			"Undo the change, or delete the lines by hand if it is compatible:\n%s", file, strings.Join(lost, "\n"))
	}
	if *update {
		write(tb, file, strings.Join(slices.Concat(got, lost), "\n")+"\n")
	} else if len(added) > 0 {
		tb.Errorf("%s lacks these lines; to add them, run `make gen`, or this test with -update:\n%s", file, strings.Join(added, "\n"))
	}
}

// Sample returns the content of a file with a sample of a stored format. With -update, it first creates a missing file
// from initial. It never changes an existing file, because users have data in that format.
func Sample(tb testing.TB, file, initial string) string {
	tb.Helper()
	if ShouldCreate(file) {
		write(tb, file, initial)
	}
	return read(tb, file)
}

// ShouldCreate reports whether -update is set and the file or directory does not exist.
func ShouldCreate(path string) bool {
	_, err := os.Stat(path)
	return *update && errors.Is(err, fs.ErrNotExist)
}

func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

func read(tb testing.TB, file string) string {
	tb.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		tb.Fatalf("%v; to create a new golden file, run this test with -update", err)
	}
	return string(content)
}

func write(tb testing.TB, file, content string) {
	tb.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(content), 0o644)); err != nil {
		tb.Fatal(err)
	}
}
