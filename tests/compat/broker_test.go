//go:build rig

package compat_test

import (
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// broker is what a test talks to. stop ends it cleanly and may be nil.
type broker struct {
	addr, data string
	stop       func()
	cluster    *cluster.Cluster // with several brokers; addr is one of them then
	places     []rig.Place      // places is empty for a broker that the test has not started.
}

// brokers is how many brokers the clients meet: HOLDFAST_COMPAT_BROKERS, or one.
func brokers() int {
	if n, err := strconv.Atoi(os.Getenv("HOLDFAST_COMPAT_BROKERS")); err == nil {
		return n
	}
	return 1
}

// onBrokers is put behind what a test did.
func onBrokers() string {
	if n := brokers(); n > 1 {
		return fmt.Sprintf("; %d brokers", n)
	}
	return ""
}

// start runs the product for one test, with settings as KEY=VALUE, or takes the broker that
// HOLDFAST_RIG_ADDR names.
func start(t *testing.T, set ...string) broker {
	t.Helper()
	if addr := os.Getenv("HOLDFAST_RIG_ADDR"); addr != "" {
		return broker{addr: addr, data: os.Getenv("HOLDFAST_RIG_DATA"), stop: func() {}}
	}
	target := rig.DefaultTarget(t)
	if n := brokers(); n > 1 {
		c := cluster.Run(t, cluster.Options{Target: target, Brokers: n, Dir: rig.TempDir(t), Set: set})
		return broker{addr: c.Nodes[0].Place.Addr, stop: func() {}, cluster: c, places: placesOf(c)}
	}
	p := rig.NewPlace(t, rig.TempDir(t))
	p.Set = set
	proc := rig.RunBroker(t, target, p)
	return broker{addr: p.Addr, data: p.DataDir, places: []rig.Place{p}, stop: func() {
		if err := proc.Terminate(20 * time.Second); err != nil {
			t.Errorf("clean stop: %v", err)
		}
	}}
}

var topicNumber atomic.Int32

// topicName is a name that no earlier run used.
func topicName(base string) string {
	return fmt.Sprintf("%s-%d-%d", base, os.Getpid(), topicNumber.Add(1))
}
