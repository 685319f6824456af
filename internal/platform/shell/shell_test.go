package shell

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// randomNames returns names built from characters that are special to shells and terminals. Any command embedded in
// a name creates a file if it is run.
func randomNames(n int) []string {
	parts := []string{"'", `"`, `\`, `\\`, "$", "$'", "`", "$(>ran)", "`>ran`", ";>ran #", " ", "\t", "\n", "\r", "\x1b[2J", "\x7f", "\x9b",
		"\xff", "\u009b", "\u202e", "\u2028", "é", "名", "*", "?", "[a]", "{a,b}", "~", "!", "!!", "#", "&", "|", "=", "-", "a", "7", "%s"}
	r := rand.New(rand.NewPCG(1, 2))
	names := []string{"", "a\t\\", "b; >ran #"}
	for len(names) < n {
		name := ""
		for range 1 + r.IntN(5) {
			name += parts[r.IntN(len(parts))]
		}
		names = append(names, name)
	}
	return names
}

// bash must read every quoted name back unchanged. A shell without $'...' must read back the printable names, and
// must not execute any part of the others.
func TestWord_ARealShellReadsTheName(t *testing.T) {
	names := randomNames(3000)
	var script strings.Builder
	for _, name := range names {
		if !isVisible(Word(name)) {
			t.Errorf("%q is written as %q", name, Word(name))
		}
		script.WriteString(`printf '%s\0' ` + Word(name) + "\n")
	}
	for _, program := range []string{"bash", "sh"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
		cmd := exec.Command(program)
		cmd.Dir, cmd.Stdin = t.TempDir(), strings.NewReader(script.String())
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", program, err)
		}
		if made, err := os.ReadDir(cmd.Dir); err != nil || len(made) > 0 {
			t.Errorf("%s ran a name: %v, %v", program, made, err)
		}
		got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
		if len(got) != len(names) {
			t.Fatalf("%s read %d words for %d names", program, len(got), len(names))
		}
		for i, name := range names {
			if got[i] != name && (program == "bash" || isVisible(name)) {
				t.Errorf("%s reads %s as %q, want %q", program, Word(name), got[i], name)
			}
		}
	}
}

func TestCommand_NamesAreNoFlags(t *testing.T) {
	for want, c := range map[string]Command{
		"holdfast topic recover orders -p 3":      Holdfast("topic recover", "orders").With("-p", 3),
		"holdfast topic recover -p 3 -- --yes":    Holdfast("topic recover", "--yes").With("-p", 3),
		"holdfast group describe 'g$(id)'":        Holdfast("group describe", "g$(id)"),
		"holdfast group describe NAME":            Holdfast("group describe", "*\x00"),
		`holdfast user alter 'a'\\''`:             Holdfast("user alter", `a\`),
		"'/my bin/hf' produce --resume 'a b.txt'": Program("/my bin/hf", "produce").With("--resume", "a b.txt"),
	} {
		if got := c.String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestVisible_NothingActsOnATerminal(t *testing.T) {
	acts := []string{"\x1b", "\r", "\x7f", "\u009b", "\u202e", "\u2028", "\xff"}
	for _, name := range randomNames(3000) {
		one, lines := Visible(name), Lines(name)
		isLeft := func(c string) bool { return strings.Contains(one+" "+lines, c) }
		if slices.ContainsFunc(acts, isLeft) || strings.ContainsAny(one, "\n\t") {
			t.Errorf("%q is shown as %q and %q", name, one, lines)
		}
		if Lines(lines) != lines || Visible(one) != one {
			t.Errorf("%q is escaped twice", name)
		}
	}
	if name := `grüße 名 "a\b"`; Visible(name) != name || Lines(name+"\n\t") != name+"\n\t" {
		t.Errorf("%q is changed", name)
	}
}
