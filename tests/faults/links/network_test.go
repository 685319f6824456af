//go:build rig

package links_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/rig"
)

// network is a router namespace, in which the test and its clients run, and a host namespace for each broker. It
// implements rig.Target and starts each broker in its own namespace.
type network struct {
	rig.Holdfast
	t      *testing.T
	router netns.Namespace
	hosts  []netns.Namespace
}

// newNetwork builds the network. The last `far` brokers are at a remote site with the given round-trip time.
func newNetwork(t *testing.T, brokers, far int, roundTrip time.Duration) *network {
	t.Helper()
	n := &network{t: t, router: netns.Own(t)}
	n.prepare(n.router)
	site := n.router
	for i := 1; i <= brokers; i++ {
		if i == brokers-far+1 {
			site = n.addSite(roundTrip)
		}
		host := site.AddHost(t, kafka.BrokerID(i))
		n.prepare(host)
		n.hosts = append(n.hosts, host)
		// Allow one TCP segment per packet, so that nftables rules see packets as they would be on a real wire.
		site.Run(t, fmt.Sprintf("ip link set host%d gso_max_segs 1", i))
		host.Run(t, "ip link set wire gso_max_segs 1")
	}
	return n
}

// prepare creates the nftables chains for faults. They drop incoming packets, because a sender would get an error
// for a drop on its own host.
func (n *network) prepare(at netns.Namespace) {
	at.Run(n.t, "nft add table ip faults ; "+
		"add chain ip faults passing { type filter hook prerouting priority 0 ; } ; "+
		"add chain ip faults arriving { type filter hook input priority 0 ; }")
	at.Sysctl(n.t, "net.ipv4.ip_forward", "1")
}

// addSite creates and returns a second router, connected to the first with the given round-trip time.
func (n *network) addSite(roundTrip time.Duration) netns.Namespace {
	site := netns.New(n.t)
	n.prepare(site)
	link := netns.Connect(n.t, "distant", n.router, site)
	link.SetRoundTrip(roundTrip)
	n.router.Run(n.t, "ip address add 10.1.0.1/24 dev distant", "ip route add 10.0.0.0/16 dev distant")
	site.Run(n.t, "ip address add 10.1.0.2/24 dev distant", "ip route add 10.0.0.0/16 dev distant")
	return site
}

// Command implements rig.Target.
func (n *network) Command(tb testing.TB, p rig.Place) rig.Command {
	return n.hosts[p.ID-1].Wrap(n.Holdfast.Command(tb, p))
}

func (n *network) drop(from, to kafka.BrokerID, which string) {
	n.router.Run(n.t, fmt.Sprintf("nft add rule ip faults passing ip saddr %s ip daddr %s %s drop",
		netns.Address(from), netns.Address(to), which))
}

func (n *network) dropPackets(from, to kafka.BrokerID) { n.drop(from, to, "") }

// dropConnections blocks new connections and leaves established ones working, as a firewall does.
func (n *network) dropConnections(from, to kafka.BrokerID) {
	n.drop(from, to, "tcp flags & (syn|ack) == syn")
}

const largePacket = "meta length > 1400"

// dropLargeFrom and dropLargeTo drop a broker's large packets, including those exchanged with clients.
func (n *network) dropLargeFrom(id kafka.BrokerID) {
	n.router.Run(n.t, fmt.Sprintf("nft add rule ip faults passing ip saddr %s %s drop", netns.Address(id), largePacket))
}

func (n *network) dropLargeTo(id kafka.BrokerID) {
	n.hosts[id-1].Run(n.t, "nft add rule ip faults arriving iifname wire "+largePacket+" drop")
}

// dropEverywhere drops the given percentage of packets in each direction, including those between clients and
// brokers.
func (n *network) dropEverywhere(percent int) {
	for _, at := range n.all() {
		at.Run(n.t, fmt.Sprintf("nft add rule ip faults arriving iifname != lo numgen random mod 100 < %d drop", percent))
	}
}

func (n *network) repair() {
	for _, at := range n.all() {
		at.Run(n.t, "nft flush table ip faults")
	}
}

func (n *network) all() []netns.Namespace { return append([]netns.Namespace{n.router}, n.hosts...) }
