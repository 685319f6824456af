package cli_test

import (
	"bytes"
	"runtime"
	"testing"
	"weak"

	"holdfast/internal/cli"
	"holdfast/internal/cli/command"
)

// One flag whose completion is registered with cobra directly can keep all commands alive.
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
