package cli

import (
	"bytes"
	"strings"
	"testing"

	"holdfast/internal/cli/command"
)

// Terminal control characters that an error message echoes from the input are escaped.
func TestRun_ErrorsStayText(t *testing.T) {
	var said bytes.Buffer
	Run(t.Context(), command.Program{Streams: command.Streams{Out: &said, Err: &said}}, []string{"config", "check", "\x1b[2J\x9b"})
	if !strings.Contains(said.String(), `\x1b[2J\x9b`) {
		t.Errorf("%q", said.String())
	}
}
