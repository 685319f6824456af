package cli_test

import (
	"bytes"
	"strings"
	"testing"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
	"holdfast/internal/platform/clock"
)

// TestVersion_IsThatOfTheRelease: a program that nobody gave another version says the one
// that stands in the code, however it was built.
func TestVersion_IsThatOfTheRelease(t *testing.T) {
	for _, args := range [][]string{{"version"}, {"--version"}, {"version", "-O", "json"}} {
		var out, talk bytes.Buffer
		p := cli.Program{Streams: command.Streams{In: strings.NewReader(""), Out: &out, Err: &talk, Clock: clock.Real{}}}
		if status := cli.Run(t.Context(), p, args); status != 0 || !strings.Contains(out.String(), cli.Version) {
			t.Errorf("%v: status %d, %q, %q; want version %s", args, status, out.String(), talk.String(), cli.Version)
		}
	}
}
