package production

import (
	"fmt"
	"os"
	"strings"
	"time"

	"holdfast/tests/faults/cluster"
)

// restartAfter is how long Keep leaves a broker down.
const restartAfter = 10 * time.Second

// Keep prints how to use the cluster by hand, and keeps it running for d. It restarts brokers that have ended.
func (c *Cluster) Keep(d time.Duration) {
	enter := c.writeFile("enter", "#!/bin/sh", "export "+strings.Join(c.Admin.environment(), " "),
		fmt.Sprintf(`exec nsenter --net --target %d -- "$@"`, os.Getpid()))
	must(c.t, os.Chmod(enter, 0o700))
	end := time.Now().Add(d)
	c.t.Logf("The cluster runs until %s, or until you delete %s.\nThat script runs a command in the cluster's network:\n"+
		"  %[2]s holdfast cluster health\n  %[2]s kcat -F %s -L\nJava clients use %s. The files of the user admin are beside it.\n"+
		"A broker that you kill starts again after %v.",
		end.Format(time.TimeOnly), enter, c.App.Properties(Librdkafka), c.App.Properties(Java), restartAfter)
	lastAlive := map[*cluster.Node]time.Time{}
	for _, n := range c.Nodes {
		c.describe(n)
	}
	for ; time.Now().Before(end); time.Sleep(time.Second) {
		if _, err := os.Stat(enter); err != nil {
			return
		}
		for _, n := range c.Nodes {
			if !n.Alive() && time.Since(lastAlive[n]) > restartAfter {
				must(c.t, n.Launch())
				c.describe(n)
			}
			if n.Alive() {
				lastAlive[n] = time.Now()
			}
		}
	}
}

func (c *Cluster) describe(n *cluster.Node) {
	c.t.Logf("broker %d: pid %d, clients %s, admin https://%s, registry %s, log %s",
		n.ID, n.PID(), n.Place.Addr, n.Place.Admin, RegistryURL(n.ID), n.Place.Log)
}
