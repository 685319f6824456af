package suggested

import (
	"strings"
	"testing"

	"holdfast/internal/platform/shell"
)

func withFlag(text string) string {
	return AddFlags(text, []string{"holdfast", "./hf"}, "-b a", func(words []string) bool { return len(words) > 0 && words[0] == "topic" })
}

func TestAddFlags(t *testing.T) {
	// The caret marks where the flags belong.
	for _, marked := range []string{
		"run `holdfast topic delete x^`, or `./hf topic list^`.",
		"holdfast topic list^",
		"  fix:  holdfast topic alter x -r 3^\n        holdfast topic list^\n",
		"  seq 3 | holdfast topic produce x^ > out",
		"  holdfast topic list^ # all of them",
		"  holdfast topic list^      all of them",
		"`holdfast topic purge --now^ -- --yes '`holdfast topic list`'`",
		"`holdfast topic delete 'a` b'\\''s: holdfast topic list'^`",
		"`holdfast profile list`, `myholdfast topic list`, and holdfast topic list in a sentence",
		"holdfast topic delete 'open\n  holdfast topic list^",
	} {
		if got, want := withFlag(strings.ReplaceAll(marked, "^", "")), strings.ReplaceAll(marked, "^", " -b a"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// FuzzAddFlags checks that the flags never end up inside a name, whatever a client has chosen as the name.
func FuzzAddFlags(f *testing.F) {
	for _, name := range []string{"orders", "--yes", "--", "", "a'b\\", "`holdfast topic list`", "x\n  holdfast topic list", "a  #b"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		line := shell.Holdfast("topic delete", name)
		got, want := withFlag("run `"+line.String()+"` now"), "run `"+line.With("-b", "a").String()+"` now"
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := strings.ReplaceAll(withFlag(name), " -b a", ""); !strings.Contains(name, " -b") && got != name {
			t.Errorf("without the flags, the text is %q; want %q", got, name)
		}
	})
}
