//go:build unix

package cli_test

import (
	"syscall"
	"testing"

	"holdfast/internal/cli/locks"
	"holdfast/tests/harness/sizetest"
)

// A closed terminal ends dev as abruptly as SIGKILL does, and sends no signal to the brokers.
func TestDev_BrokersStopWhenDevIsKilled(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	dev := startDev(t, t.TempDir(), "--brokers", "2")
	brokers := dev.next("ready").Brokers
	if err := dev.cmd.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	_ = dev.cmd.Wait() // The error only reports the signal.
	for _, b := range brokers {
		await(t, "the broker has released its data directory", func() bool { return locks.HeldIn(b.Dir) == "" })
	}
}
