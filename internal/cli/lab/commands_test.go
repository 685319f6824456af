package lab

import (
	"io"
	"testing"

	"holdfast/internal/cli/command"
)

func TestListen_OnlyOnLoopback(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "localhost:9640", "[::1]:9640"} {
		if _, err := loopback(address); err != nil {
			t.Error(err)
		}
	}
	streams := command.Streams{Err: io.Discard}
	for _, address := range []string{":9640", "0.0.0.0:9640", "[::]:9640", "192.0.2.1:9640", "lab.example:9640", "127.0.0.1", ""} {
		if _, err := loopback(address); command.Report(streams, err) != command.ExitUsage {
			t.Errorf("%q: %v", address, err)
		}
	}
}
