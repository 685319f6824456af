package sites

import (
	"strings"
	"testing"
	"time"

	"holdfast/tests/harness/polling"
	"holdfast/tests/harness/rig"
)

// Cluster is the set of broker processes at one site. The brokers are killed when the test ends.
type Cluster struct {
	// Places holds each broker's addresses, directories and settings. Changes take effect at the broker's next
	// start.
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

// Addr returns the addresses of all brokers, separated by commas.
func (c *Cluster) Addr() string {
	var all []string
	for _, p := range c.Places {
		all = append(all, p.Addr)
	}
	return strings.Join(all, ",")
}

// Processes returns each broker's most recent process, in the order of Places.
func (c *Cluster) Processes() []*rig.Process { return c.procs }

// Start starts the brokers that are not running, and waits until all brokers are ready.
func (c *Cluster) Start() {
	c.tb.Helper()
	c.StartExcept(-1)
}

// StartExcept is like Start, but leaves out the broker with the zero-based index `down`.
func (c *Cluster) StartExcept(down int) {
	c.tb.Helper()
	for i, p := range c.Places {
		if i != down && (c.procs[i] == nil || !c.procs[i].Alive()) {
			c.procs[i] = rig.StartBroker(c.tb, c.target, p)
		}
	}
	for i, p := range c.Places {
		if i == down {
			continue
		}
		if err := rig.WaitReady(c.target, p, c.procs[i], waitTimeout); err != nil {
			c.tb.Fatal(err)
		}
	}
}

// StartOne starts the broker with the zero-based index i, and waits until it is ready. The broker must be able to
// become ready on its own.
func (c *Cluster) StartOne(i int) {
	c.tb.Helper()
	c.procs[i] = rig.StartBroker(c.tb, c.target, c.Places[i])
	if err := rig.WaitReady(c.target, c.Places[i], c.procs[i], waitTimeout); err != nil {
		c.tb.Fatal(err)
	}
}

// Kill sends SIGKILL to the broker with the zero-based index i.
func (c *Cluster) Kill(i int) { c.procs[i].Kill() }

// KillAll sends SIGKILL to every broker.
func (c *Cluster) KillAll() {
	for _, p := range c.procs {
		p.Kill()
	}
}

// waitTimeout limits each wait, and only guards against hangs. On a busy machine, Kafka needs a minute to start.
const waitTimeout = 4 * time.Minute

// Await polls `condition` until it returns nil. It fails the test after waitTimeout.
func Await(tb testing.TB, what string, condition func() error) {
	tb.Helper()
	polling.Within(waitTimeout).Every(200*time.Millisecond).UntilNil(tb, what, condition)
}
