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
)

// Tests that wait run side by side. Those that give up a port or a file's lock in this process and take
// it again do not: a child that another test starts holds both for a moment, between fork and exec.
const sideBySide = "9"

// forever bounds what is waited for, so that a failure ends with a message. No passing test comes near it.
const forever = 5 * time.Minute

// TestMain lets the test binary be the program itself.
func TestMain(m *testing.M) {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("tests ask no name server")
	}}
	if os.Getenv("HOLDFAST_TEST_RUN") == "1" {
		os.Exit(cli.Main(os.Args))
	}
	debug.SetGCPercent(200) // with the GOGC of make, the heap grows to 1 GB, and its page faults cost more than collecting
	// Children collect garbage as the program does, and do not rest for a second at their end under the race detector.
	err := errors.Join(os.Unsetenv("GOGC"), os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE")),
		flag.Set("test.parallel", sideBySide), claimPorts())
	if err != nil {
		log.Fatal(err)
	}
	os.Exit(m.Run())
}

// Ports for brokers that are named before they listen, or stop and start again. They lie below those that
// the kernel gives to outgoing connections, and below those of the rigs, so nobody takes one meanwhile.
// A block has to last for all tests of a run: a port that is given twice leads one test to another's cluster.
const portsFirst, portsEnd, portsInBlock = 10_000, 15_000, 1000

// ports is the block of this process.
var ports struct {
	claim net.Listener // on its first port, which keeps other test processes out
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

// freePort is a port that nobody listens on, and neither on the three after it, where dev puts its other brokers.
func freePort() int {
	const inRow = 4
	return ports.first + 1 + inRow*(int(ports.given.Add(1))%((portsInBlock-1)/inRow))
}

// freeAddress is the address of a freePort.
func freeAddress() string { return loopback(freePort()) }

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// await returns when it is so.
func await(t *testing.T, what string, isSo func() bool) {
	t.Helper()
	until := time.Now().Add(forever)
	for pause := time.Millisecond; !isSo(); pause = min(2*pause, 200*time.Millisecond) {
		if time.Now().After(until) {
			t.Fatalf("waited in vain until %s", what)
		}
		<-time.After(pause)
	}
}
