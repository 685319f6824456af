//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/rig"
)

const (
	zones          = 3
	brokersPerZone = 2
	zoneRoundTrip  = 2 * time.Millisecond
)

// zone is numbered from 1. Its brokers have the rack "rack-N".
type zone int

// zoneOf numbers the brokers zone by zone.
func zoneOf(broker int32) zone { return zone((broker-1)/brokersPerZone + 1) }

func (z zone) rack() string { return fmt.Sprint("rack-", int(z)) }

// zoneCluster has one network namespace for each zone. The clients are outside, and reach all zones at all times.
type zoneCluster struct {
	*failoverCluster
	namespaces map[zone]netns.Namespace
	links      map[[2]zone]*netns.Link
}

// inZones is a rig.Target that runs each broker in the namespace of its zone.
type inZones struct {
	rig.Holdfast
	namespaces map[zone]netns.Namespace
}

// Command implements rig.Target.
func (h inZones) Command(tb testing.TB, p rig.Place) rig.Command {
	z := zoneOf(int32(p.ID))
	p.Set = append(slices.Clone(p.Set), "broker.rack="+z.rack())
	return h.namespaces[z].Wrap(h.Holdfast.Command(tb, p))
}

// runZoneCluster runs the test again in a network namespace of its own, and calls `test` there.
func runZoneCluster(t *testing.T, test func(*zoneCluster)) {
	if !netns.IsRerun() {
		netns.Require(t)
		netns.MustRerun(t)
		return
	}
	c, clients := &zoneCluster{namespaces: map[zone]netns.Namespace{}, links: map[[2]zone]*netns.Link{}}, netns.Own(t)
	var hosts []string
	for b := zone(1); b <= zones; b++ {
		c.namespaces[b] = clients.AddHost(t, kafka.BrokerID(b))
		hosts = append(hosts, slices.Repeat([]string{netns.Address(kafka.BrokerID(b))}, brokersPerZone)...)
		for a := zone(1); a < b; a++ {
			c.connect(t, a, b)
		}
	}
	dir := rig.TempDir(t)
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("5a", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	// A busy test machine must not look like a slow broker.
	set := append(slices.Clone(sharedCoordinator), "slow.broker.ms=0", "broker.secret.file="+secret)
	c.failoverCluster = newLoopbackFailoverCluster(t, cluster.Run(t, cluster.Options{Target: inZones{namespaces: c.namespaces},
		Brokers: len(hosts), Hosts: hosts, Dir: dir, Set: set, PollInterval: 100 * time.Millisecond}))
	test(c)
}

func (c *zoneCluster) connect(t *testing.T, a, b zone) {
	device := fmt.Sprintf("link%d-%d", a, b)
	link := netns.Connect(t, device, c.namespaces[a], c.namespaces[b])
	link.SetRoundTrip(zoneRoundTrip)
	c.links[[2]zone{a, b}] = link
	c.namespaces[a].Run(t, fmt.Sprintf("ip route add %s dev %s", netns.Address(kafka.BrokerID(b)), device))
	c.namespaces[b].Run(t, fmt.Sprintf("ip route add %s dev %s", netns.Address(kafka.BrokerID(a)), device))
}

// kill ends the brokers of a zone with SIGKILL.
func (c *zoneCluster) kill(z zone) {
	for _, n := range c.Nodes {
		if zoneOf(int32(n.ID)) == z {
			n.Kill()
		}
	}
}

// cutOff drops all packets between a zone and the others.
func (c *zoneCluster) cutOff(z zone) {
	for ends, link := range c.links {
		if slices.Contains(ends[:], z) {
			link.Cut(c.namespaces[ends[0]])
			link.Cut(c.namespaces[ends[1]])
		}
	}
}

// repair ends both kinds of fault, and waits until all replicas and voters have caught up.
func (c *zoneCluster) repair() {
	for _, link := range c.links {
		link.Repair()
	}
	c.must(c.Start())
	c.must(c.WaitISR(failoverTimeout, append(slices.Clone(c.topics), kafka.OffsetsTopic, kafka.TransactionsTopic)...))
	c.awaitVoters()
}

// awaitVoters waits until the voters have caught up, and no zone has most of them.
func (c *zoneCluster) awaitVoters() {
	c.must(c.Await(failoverTimeout, func(ctx context.Context) error {
		voters, err := c.Voters(ctx)
		votes := map[zone]int{}
		for _, id := range voters {
			z := zoneOf(int32(id))
			votes[z]++
			if votes[z] > len(voters)/2 {
				err = errors.Join(err, fmt.Errorf("zone %d has most of the voters %v", z, voters))
			}
		}
		return err
	}))
}

// lead elects each partition's replica in the zone that `in` returns. The replicas stay where the cluster has put them.
func (c *zoneCluster) lead(in func(kadm.PartitionDetail) zone) {
	c.reassign(func(p kadm.PartitionDetail) []int32 {
		first := slices.IndexFunc(p.Replicas, func(id int32) bool { return zoneOf(id) == in(p) })
		if first < 0 {
			c.t.Fatalf("%s-%d has the replicas %v, and none in zone %d", p.Topic, p.Partition, p.Replicas, in(p))
		}
		return slices.Concat(p.Replicas[first:], p.Replicas[:first])
	})
}
