package suggested

import (
	"strings"
	"testing"
)

func TestWithBrokers(t *testing.T) {
	// The caret marks where the flag belongs.
	for _, marked := range []string{
		"holdfast group seek g --shift 0 --export^ > offsets.csv",
		"`holdfast doctor^`, `holdfast topic delete^ -- -b`",
		"holdfast cluster drain ID^\nholdfast cluster recover DIR\nholdfast log dump FILE",
		"Read them at the source with `holdfast consume`, or `holdfast txn list -b SOURCE`",
	} {
		got, want := WithBrokers(strings.ReplaceAll(marked, "^", ""), "[::1]:9092"), strings.ReplaceAll(marked, "^", " -b '[::1]:9092'")
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
