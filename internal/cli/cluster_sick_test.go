package cli_test

import (
	"strings"
	"testing"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/overview"
	"holdfast/internal/console/topicpages"
	"holdfast/tests/harness/brokertest"
)

func startWithPages(t *testing.T) cliCluster {
	t.Helper()
	o := brokertest.LoopbackOptions{Brokers: 3, Set: []string{"slow.broker.ms=0"}}
	o.Node = consoletest.Serve(overview.Pages(), topicpages.Pages())
	p := startCluster(t, o)
	p.run("topic create orders -p 3 -r 3").want(t, 0)
	p.settle()
	return p
}

func TestSick_DemoteAndPromoteByHand(t *testing.T) {
	t.Parallel()
	p := startWithPages(t)
	p.run("cluster demote 9").want(t, 1, "the cluster has no broker 9", "Nothing has changed")
	p.run("cluster demote 3").want(t, 0, "broker 3 is demoted")
	p.awaitSays("cluster health", "3 partitions go on without it")
	p.awaitSays("cluster can-stop 1", "promote 3")
	p.awaitSays("doctor", "broker 3 is demoted")
	p.run("cluster demote 2").want(t, 1, "only one broker can be")
	p.run("cluster promote 2").want(t, 0, "broker 3 still is")

	b := consoletest.NewBrowser(p.Loopback)
	b.Await("/", "Broker 3 is demoted")
	b.Await("/brokers", "demoted Broker 3 is demoted")
	b.Await("/brokers/3", "a write takes")
	b.Await("/topics/orders/partitions", "demoted")
	b.Await("/topics/orders/partitions/0", "Broker 3 demoted")

	p.run("cluster promote 3").want(t, 0, "broker 3 is promoted")
	p.settle()
}

func TestSick_AHangingDiskIsNamed(t *testing.T) {
	t.Parallel()
	p := startWithPages(t)
	repair := p.Hang(2)
	hangs := "the disk hangs: " + p.Dir(2)
	p.Await("the broker turns clients away, and says why", func() bool {
		r := hf(t, "", "cluster", "health", "-b", p.Addresses[2])
		return strings.Contains(r.out, hangs) && strings.Contains(r.out, "name another broker")
	})
	p.awaitSays("cluster health", hangs)
	p.awaitSays("doctor", "check the volume of broker 3")

	b := consoletest.NewBrowser(p.Loopback)
	b.Await("/", hangs)
	b.Await("/brokers", "disk hangs The disk hangs: "+p.Dir(2))
	b.Await("/brokers/3", "hangs for")
	b.Base = p.URL(2)
	b.Await("/", "The disk hangs: "+p.Dir(2))

	repair()
	p.settle()
}
