package sites

import (
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// Cluster is the brokers of one site. They end with the test.
type Cluster struct {
	// Places may be changed for the next start.
	Places []rig.Place

	tb       testing.TB
	target   rig.Target
	procs    []*rig.Process
	confined []string
}

func newCluster(tb testing.TB, target rig.Target, brokers int) *Cluster {
	tb.Helper()
	places, err := rig.Cluster(rig.TempDir(tb), brokers)
	if err != nil {
		tb.Fatal(err)
	}
	return &Cluster{Places: places, tb: tb, target: target, procs: make([]*rig.Process, brokers)}
}

// Addr has every broker, separated by commas.
func (c *Cluster) Addr() string {
	var all []string
	for _, p := range c.Places {
		all = append(all, p.Addr)
	}
	return strings.Join(all, ",")
}

// Processes are those of the last start, in the order of Places.
func (c *Cluster) Processes() []*rig.Process { return c.procs }

// Start starts the brokers that do not run, and waits until all serve.
func (c *Cluster) Start() {
	c.tb.Helper()
	for i, p := range c.Places {
		if c.procs[i] == nil || !c.procs[i].Alive() {
			c.procs[i] = rig.StartBroker(c.tb, c.target, p)
		}
	}
	for i, p := range c.Places {
		if err := rig.WaitReady(c.target, p, c.procs[i], patience); err != nil {
			c.tb.Fatal(err)
		}
	}
}

// StartOne starts a broker that needs no other, counted from 0.
func (c *Cluster) StartOne(i int) {
	c.tb.Helper()
	c.procs[i] = rig.StartBroker(c.tb, c.target, c.Places[i])
	if err := rig.WaitReady(c.target, c.Places[i], c.procs[i], patience); err != nil {
		c.tb.Fatal(err)
	}
}

// Kill is kill -9 of one broker, counted from 0.
func (c *Cluster) Kill(i int) { c.procs[i].Kill() }

// KillAll is that of every broker.
func (c *Cluster) KillAll() {
	for _, p := range c.procs {
		p.Kill()
	}
}

// patience only guards against hangs. On a busy machine, Kafka needs a minute to start.
const patience = 4 * time.Minute

// Await returns when the condition has no error.
func Await(tb testing.TB, what string, condition func() error) {
	tb.Helper()
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		err := condition()
		if err == nil {
			return
		}
		if time.Since(began) > patience {
			tb.Fatalf("waited %v until %s: %v", patience, what, err)
		}
	}
}
