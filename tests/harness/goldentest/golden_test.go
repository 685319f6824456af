package goldentest

import (
	"path/filepath"
	"strings"
	"testing"
)

// recorder notes an error instead of failing the test.
type recorder struct {
	testing.TB
	failed bool
}

func (r *recorder) Errorf(string, ...any) { r.failed = true }

func TestUpdate_KeepsWhatGuardsCompatibility(t *testing.T) {
	lines := func(tb testing.TB, file, got string) { Lines(tb, file, strings.Fields(got), strings.HasPrefix) }
	sample := func(tb testing.TB, file, got string) {
		if Sample(tb, file, got) != got {
			tb.Errorf("%s differs", file)
		}
	}
	t.Cleanup(func() { *update = false })
	for name, c := range map[string]struct {
		compare            func(tb testing.TB, file, got string)
		before, got, after string
	}{
		"text is replaced":             {Text, "a\n", "b\n", "b\n"},
		"a sample is created":          {sample, "", "b\n", "b\n"},
		"a sample stays":               {sample, "a\n", "b\n", "a\n"},
		"lines are created":            {lines, "", "a\n", "a\n"},
		"a line is added":              {lines, "a\n", "a\nb\n", "a\nb\n"},
		"a line is extended":           {lines, "a\n", "ab\n", "ab\n"},
		"a changed line stays":         {lines, "a\n", "b\n", "b\na\n"},
		"an old line replaces none":    {lines, "a\nab\n", "ab\n", "ab\na\n"},
		"a new line replaces only one": {lines, "a\nab\n", "abc\n", "abc\nab\n"},
	} {
		file := filepath.Join(t.TempDir(), "golden")
		check := func(updating bool, want string) {
			*update = updating
			r := &recorder{TB: t}
			c.compare(r, file, c.got)
			if content := read(t, file); content != want || r.failed != (c.got != want) {
				t.Errorf("%s, -update=%t: the file has %q, want %q; the test failed: %t", name, updating, content, want, r.failed)
			}
		}
		if c.before != "" {
			write(t, file, c.before)
			check(false, c.before)
		}
		check(true, c.after)
		check(true, c.after) // a second run must not accept what the first refused
	}
}
