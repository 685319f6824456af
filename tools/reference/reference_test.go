package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const root = "../.."

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func check(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, errNoProcfs) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestPages_AreCurrent(t *testing.T) {
	for _, p := range pages {
		t.Run(filepath.Base(p.path), func(t *testing.T) {
			stored := read(t, p.path)
			t.Chdir(root) // `make gen` runs there.
			text, err := render(p.write)
			check(t, err)
			// The added last element exposes a page that differs only by ending earlier.
			has, want := append(strings.Split(stored, "\n"), "(the end)"), append(strings.Split(text, "\n"), "(the end)")
			for i := range min(len(has), len(want)) {
				if has[i] != want[i] {
					t.Fatalf("%s:%d is out of date: run `make gen`, and commit the result\npage: %s\ncode: %s",
						p.path, i+1, has[i], want[i])
				}
			}
		})
	}
}

// A metric for which oneOfEverything produces no value would be silently missing from the page.
func TestMetrics_PageHasAllThatTheCodeNames(t *testing.T) {
	files, err := filepath.Glob(root + "/internal/serving/admin/*.go")
	check(t, err)
	page, named := read(t, "docs/reference/metrics.md"), 0
	for _, file := range files {
		for _, name := range found(`(?:\.gauge\(|\.counter\(|\{gauge,|\{counter,|\{name:|\bsum\()\s*"(\w+)"`, read(t, file[len(root):])) {
			named++
			if !strings.Contains(page, "| `"+name+"` |") {
				t.Errorf("the page lacks %s: give it a value in oneOfEverything, and run `make gen`", name)
			}
		}
	}
	if listed := strings.Count(page, "\n| `"); named < listed {
		t.Errorf("found %d metrics in the code, and %d on the page: the search above misses some", named, listed)
	}
}

func TestTable_KeepsWhatLooksLikeMarkup(t *testing.T) {
	var p page
	p.table([]string{"a", "b"}, [][]string{{code("FILE|DIR"), prose("* or __x, `__y`\n<z>")}})
	if want := "| a | b |\n|---|---|\n| `FILE\\|DIR` | \\* or \\_\\_x, `__y` \\<z> |"; p.blocks[0] != want {
		t.Errorf("got\n%s\nwant\n%s", p.blocks[0], want)
	}
}
