package cli_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/cli"
	"holdfast/tests/harness/polling"
)

// sideBySide is the value of -test.parallel. Tests that release and reacquire a port or a file lock in this process
// must not be parallel: another test's child process briefly holds both between fork and exec.
const sideBySide = "9"

// forever is the timeout for waits, so that a failing test ends with a message. No passing test comes near it.
const forever = 5 * time.Minute

// TestMain runs the test binary as the holdfast program if HOLDFAST_TEST_RUN is 1.
func TestMain(m *testing.M) {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("tests ask no name server")
	}}
	if os.Getenv("HOLDFAST_TEST_RUN") == "1" {
		os.Exit(cli.Main(os.Args))
	}
	debug.SetGCPercent(200) // with the Makefile's GOGC the heap grows to 1 GB, and page faults cost more than collection
	// Child processes use the program's own GC setting, and skip the race detector's one-second sleep at exit.
	err := errors.Join(os.Unsetenv("GOGC"), os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE")),
		flag.Set("test.parallel", sideBySide), claimPorts())
	if err != nil {
		log.Fatal(err)
	}
	os.Exit(m.Run())
}

// The port range for brokers whose address must be known before they listen, or must survive a restart. It lies
// below the kernel's ephemeral ports and those of the test rigs, so nothing else takes a port. One block must last
// for a whole test run, because a reused port would connect a test to another test's cluster.
const portsFirst, portsEnd, portsInBlock = 10_000, 15_000, 1000

// ports is the block of ports that this test process has reserved.
var ports struct {
	claim net.Listener // listens on the block's first port, to keep other test processes out
	first int
	given atomic.Int32
}

func claimPorts() error {
	for first := portsFirst; first < portsEnd; first += portsInBlock {
		claim, err := net.Listen("tcp", loopback(first))
		if err != nil {
			continue
		}
		if areFree(first+1, first+portsInBlock) {
			ports.claim, ports.first = claim, first
			return nil
		}
		claim.Close()
	}
	return fmt.Errorf("no %d ports in a row are free from %d to %d", portsInBlock, portsFirst, portsEnd)
}

func areFree(first, end int) bool {
	for port := first; port < end; port++ {
		l, err := net.Listen("tcp", loopback(port))
		if err != nil {
			return false
		}
		l.Close()
	}
	return true
}

// freePort returns an unused port. The next three ports are unused too, because `holdfast dev` puts its other
// brokers there.
func freePort() int {
	const inRow = 4
	return ports.first + 1 + inRow*(int(ports.given.Add(1))%((portsInBlock-1)/inRow))
}

// freeAddress returns a loopback address with an unused port.
func freeAddress() string { return loopback(freePort()) }

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// await polls until isSo returns true, and fails the test on timeout.
func await(t *testing.T, what string, isSo func() bool) {
	t.Helper()
	polling.Backoff(forever).Until(t, what, isSo)
}
