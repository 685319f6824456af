//go:build unix

package cli_test

import (
	"bytes"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"holdfast/tests/harness/sizetest"
)

// The README suggests other ports where the usual ones are taken: brokers that had others
// before find each other there, also when they have swapped theirs, or one of them moved.
func TestDev_ComesBackOnOtherPorts(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	home := t.TempDir()
	first := startDev(t, home)
	before := first.next("ready").Brokers
	hf(t, "", "topic", "create", "t", "-b", before[0].Listener).want(t, 0, "replication factor 3")
	hf(t, "a\nb\n", "produce", "t", "-b", before[0].Listener).want(t, 0, "acknowledged=2")
	first.stop()

	again := startDev(t, home)
	now := again.next("ready").Brokers
	if now[0].Listener == before[0].Listener {
		t.Fatalf("both times at %s", now[0].Listener)
	}
	hf(t, "c\n", "produce", "t", "-b", now[0].Listener).want(t, 0, "acknowledged=1")
	again.stop()

	ports := []string{now[1].Listener, now[2].Listener, now[0].Listener}
	for round, name := range []string{"swapped", "one is new"} {
		if round == 1 {
			ports[2] = freeAddress()
		}
		var running []*exec.Cmd
		var said bytes.Buffer
		for i, b := range now {
			cmd := program(t, "server", "--node-id", strconv.Itoa(b.ID), "--data-dir", b.Dir, "--listeners", "PLAINTEXT://"+ports[i],
				"--admin-listen", "none", "--bootstrap", strings.Join(ports, ","))
			cmd.Env = devEnv(home)
			if i == 0 {
				cmd.Stderr = &said
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			running = append(running, cmd)
		}
		all := strings.Join(ports, ",")
		hf(t, "", "cluster", "health", "--wait", "5m", "-b", all).want(t, 0, "healthy: 3 brokers")
		hf(t, "d\n", "produce", "t", "-b", all).want(t, 0, "acknowledged=1")
		for _, cmd := range running {
			if err := cmd.Process.Signal(os.Interrupt); err != nil {
				t.Error(err)
			}
		}
		for _, cmd := range running {
			if err := cmd.Wait(); err != nil {
				t.Errorf("%s: %v\n%s", name, err, said.String())
			}
		}
	}
}

// dev starts the broker that an earlier run has added, and goes on without one that was decommissioned, be it the first.
func TestDev_GrowsAndShrinks(t *testing.T) {
	sizetest.Slow(t)
	t.Parallel()
	home := t.TempDir()
	dev := startDev(t, home, "--brokers", "4")
	brokers := dev.next("ready").Brokers
	at := func(line string) result { return hf(t, "", append(strings.Fields(line), "-b", brokers[1].Listener)...) }
	at("cluster decommission 1 --yes --wait 5m").want(t, 0, "safe to stop")
	if err := syscall.Kill(brokers[0].PID, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	dev.next("died")
	at("cluster decommission 1 --unregister --wait 5m").want(t, 0)
	dev.stop()

	dev = startDev(t, home)
	if brokers = dev.next("ready").Brokers; len(brokers) != 3 || brokers[0].ID != 2 {
		t.Errorf("want brokers 2, 3 and 4: %+v", brokers)
	}
	at("cluster decommission 1 --cancel").want(t, 0, "may take replicas again")
	dev.stop()
}
