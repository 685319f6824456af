// Package consoletest adds web consoles to the brokers of package brokertest, and sends them requests as a browser
// would. Only tests use it.
package consoletest

import (
	"testing"

	"holdfast/internal/console"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/serving/admin"
	"holdfast/tests/harness/brokertest"
)

// Password is the password of every test user.
const Password = brokertest.Password

// Options configures the cluster that Start creates.
type Options struct {
	// These fields are those of brokertest.LoopbackOptions.
	Brokers        int
	Secure, NoACLs bool
	Set            []string

	// Large makes the cluster count as too large to query all partitions at once, as soon as it has more than one
	// partition.
	Large bool
	// Host, if not nil, wraps the interface through which each console calls its broker.
	Host func(admin.Host) admin.Host
}

// Cluster is a cluster in which every broker has a console.
type Cluster struct {
	*brokertest.Loopback
	first *console.Console
}

// Start starts a cluster whose consoles serve the given page sets. The cluster is stopped when the test ends.
func Start(t testing.TB, o Options, pageSets ...console.PageSet) *Cluster {
	t.Helper()
	c := &Cluster{}
	addConsole := func(n *node.Options) {
		if o.Large {
			n.ManyPartitions = 1
		}
		n.Console = func(host admin.Host) admin.Console {
			if o.Host != nil {
				host = o.Host(host)
			}
			created := newConsole(n, host, pageSets)
			if n.Config.NodeID == 1 {
				c.first = created
			}
			return created
		}
	}
	c.Loopback = brokertest.StartLoopback(t,
		brokertest.LoopbackOptions{Brokers: o.Brokers, Secure: o.Secure, NoACLs: o.NoACLs, Set: o.Set, Node: addConsole})
	return c
}

// Serve returns a value for brokertest.LoopbackOptions.Node that gives each broker a console with these page sets.
func Serve(pageSets ...console.PageSet) func(*node.Options) {
	return func(n *node.Options) {
		n.Console = func(host admin.Host) admin.Console { return newConsole(n, host, pageSets) }
	}
}

func newConsole(n *node.Options, host admin.Host, pageSets []console.PageSet) *console.Console {
	return console.New(console.Options{Host: host, Config: n.Config, Env: env.NewReal(), Version: n.Version, Log: n.Log,
		PageSets: pageSets})
}

// Link returns the path that opens the first broker's console, as `holdfast console` prints it.
func (c *Cluster) Link() string {
	link, err := c.first.Link()
	c.Must(err)
	return link
}
