package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestConditionsOf(t *testing.T) {
	for body, want := range map[string]string{
		"if a > b { f() }":                           "a > b: false",
		"if a && (b || !c) { f() }":                  "a: true, b: false, !c: false",
		"return a || b":                              "a: false, b: false",
		"if !(a && b) { f() }":                       "a: true, b: true, !(a && b): false",
		"switch { case a, b: f(); default: g() }":    "a: false, b: false",
		"switch n { case 1: f() }":                   "",
		"for a { f() }":                              "",
		"if err != nil { f() }":                      "",
		"if err == nil && a { f() }":                 "a: true",
		"if o.Plants(x) { f() }":                     "",
		"if a && b && !c.faults.early() { f() }":     "",
		"const both = a && b":                        "",
		"go func() { if a { f() } else if b { } }()": "a: false, b: false",
	} {
		found, err := conditionsOf("f.go", []byte("package p\nfunc f() {\n"+body+"\n}"))
		var got []string
		for _, c := range found {
			got = append(got, fmt.Sprintf("%s: %t", c.text, c.replacement))
		}
		if err != nil || strings.Join(got, ", ") != want {
			t.Errorf("%s has %q and the error %v, want %q", body, got, err, want)
		}
	}
}

// This fails, too, when a file of kinds.txt has moved.
func TestDraw_GoesByTheSeed(t *testing.T) {
	kinds, err := readKinds(os.DirFS("../.."), kindsList)
	if err != nil {
		t.Fatal(err)
	}
	drawn := draw(kinds, 1, 10)
	if !slices.Equal(drawn, draw(kinds, 1, 10)) || slices.Equal(drawn, draw(kinds, 2, 10)) {
		t.Error("the draw does not go by its seed")
	}
	counts := map[string]int{}
	for _, c := range slices.Compact(drawn) {
		counts[c.kind]++
	}
	if got := fmt.Sprint(counts); got != "map[acknowledges:10 admits:10 deletes:10 judges:10]" {
		t.Errorf("drew %s, want ten of each kind", got)
	}
}

func TestRun_RefusesMistakes(t *testing.T) {
	t.Chdir("../..")
	for _, c := range []struct {
		each      int
		out, want string
	}{{10, "", "name a folder"}, {10, "bin/mutants", "in the repository"}, {0, t.TempDir(), "-each"}, {251, t.TempDir(), "-each"}} {
		if err := run(io.Discard, 1, c.each, c.out, ""); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("-each %d -out %q: %v, want %q", c.each, c.out, err, c.want)
		}
	}
}

const program = `package main

func admits(known, banned bool) bool { return known && !banned }

func main() {
	if !admits(false, false) {
		print("refused")
	}
}
`

func TestOverlay_BreaksOneConditionAtATime(t *testing.T) {
	repo, out := t.TempDir(), t.TempDir()
	if err := os.CopyFS(filepath.Join(repo, "tools/mutate/breaker"), os.DirFS("breaker")); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"go.mod": "module holdfast\ngo 1.26\n", "main.go": program} {
		if err := os.WriteFile(filepath.Join(repo, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	found, err := conditionsOf("main.go", []byte(program))
	if err != nil {
		t.Fatal(err)
	}
	if err := writeOverlay(repo, out, found); err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(out, "program")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", repo, "-overlay", filepath.Join(out, "overlay.json"), "-o", binary)
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	const unbroken = "1 reached\n1 differs\n3 reached\n3 differs\n"
	for mutant, want := range map[string]string{
		"":      "refused" + unbroken,
		"1":     "1 reached\n1 differs\n2 reached\n3 reached\n",
		"2":     "refused" + unbroken,
		"3":     unbroken,
		"three": "a failure",
	} {
		if got := runMutant(t, binary, mutant); got != want {
			t.Errorf("mutant %q printed and noted %q, want %q", mutant, got, want)
		}
	}
}

// runMutant returns what the program has printed, and then its notes.
func runMutant(t *testing.T, binary, mutant string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "notes")
	cmd := exec.CommandContext(t.Context(), binary)
	cmd.Env = append(os.Environ(), "HOLDFAST_MUTANT="+mutant, "HOLDFAST_MUTANT_NOTES="+file)
	printed, err := cmd.CombinedOutput()
	if err != nil {
		return "a failure"
	}
	notes, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(printed) + string(notes)
}
