package pages

import "testing"

func TestCut_TakesASectionWithItsSubsections(t *testing.T) {
	const (
		above  = "# Page\n\n```sh\n# Last\n```\n"
		middle = "## 1. Use `it`\n\n```sh\n# a comment\n```\n### Below\n"
		last   = "## Last\n\nThe end.\n"
	)
	for anchor, want := range map[string][2]string{"1-use-it": {above, middle}, "last": {above + middle, last}} {
		before, section, err := cut(above+middle+last, anchor)
		if got := [2]string{before, section}; err != nil || got != want {
			t.Errorf("#%s: got %q (%v), want %q", anchor, got, err, want)
		}
	}
}

func TestRead_FailsIfThePageOrTheHeadingIsMissing(t *testing.T) {
	for _, name := range []string{"missing.md", "queues.md#missing", "queues.md before #missing"} {
		if _, err := read(name); err == nil {
			t.Errorf("%q was read without an error", name)
		}
	}
}
