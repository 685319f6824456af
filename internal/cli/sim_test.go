package cli_test

import (
	"crypto/rand"
	"os"
	"testing"

	"holdfast/internal/cli/command"
)

// TestSim_Interrupted: what the worlds so far have shown is printed, and the status says
// that it is not all.
func TestSim_Interrupted(t *testing.T) {
	// A world leaves zeroes for randomness, and the members of a later test's group would all draw the same id.
	system := rand.Reader
	t.Cleanup(func() { rand.Reader = system })
	c := newCall("")
	done := make(chan int, 1)
	go func() { done <- c.run(t, "sim", "--seeds", "1000000", "--steps", "100") }()
	c.err.wait(t, "1000000 worlds")
	c.interrupts <- os.Interrupt
	if code := <-done; code != command.ExitUnknown {
		t.Errorf("status %d", code)
	}
	result{code: command.ExitUnknown, out: c.out.String(), err: c.err.String()}.want(t, command.ExitUnknown, "interrupted after", "records acknowledged")
}
