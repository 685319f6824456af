package cli_test

import (
	"bytes"
	"runtime"
	"testing"
	"weak"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
)

// The command tree must be garbage-collected after a run. A single flag completion registered directly with cobra
// can leak the whole tree.
func TestCompletion_KeepsNoCommandsOfOtherLinesAlive(t *testing.T) {
	run := func() weak.Pointer[bytes.Buffer] {
		out, streams := new(bytes.Buffer), command.SystemStreams()
		streams.Out = out
		if code := cli.Run(t.Context(), cli.Program{Streams: streams}, []string{"version"}); code != 0 {
			t.Fatalf("status %d", code)
		}
		return weak.Make(out)
	}
	out := run()
	runtime.GC()
	if out.Value() != nil {
		t.Error("the commands outlive their run")
	}
}
