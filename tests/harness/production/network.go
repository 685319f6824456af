package production

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/netns"
)

// Network has a namespace for each broker, and a link between any two of them.
type Network struct {
	hosts []netns.Namespace
	links map[[2]kafka.BrokerID]*netns.Link // The lower id comes first.
}

func newNetwork(t *testing.T, brokers int) *Network {
	n, clients := &Network{links: map[[2]kafka.BrokerID]*netns.Link{}}, netns.Own(t)
	for b := kafka.BrokerID(1); int(b) <= brokers; b++ {
		n.hosts = append(n.hosts, clients.AddHost(t, b))
		for a := kafka.BrokerID(1); a < b; a++ {
			device := fmt.Sprintf("link%d-%d", a, b)
			n.links[[2]kafka.BrokerID{a, b}] = netns.Connect(t, device, n.Host(a), n.Host(b))
			n.Host(a).Run(t, fmt.Sprintf("ip route add %s dev %s", netns.Address(b), device))
			n.Host(b).Run(t, fmt.Sprintf("ip route add %s dev %s", netns.Address(a), device))
		}
	}
	return n
}

// Host returns the namespace of a broker.
func (n *Network) Host(id kafka.BrokerID) netns.Namespace { return n.hosts[id-1] }

// Link returns the link between two brokers.
func (n *Network) Link(a, b kafka.BrokerID) *netns.Link {
	return n.links[[2]kafka.BrokerID{min(a, b), max(a, b)}]
}

// CutLink drops all packets from one broker to another. Clients still reach both.
func (n *Network) CutLink(from, to kafka.BrokerID) { n.Link(from, to).Cut(n.Host(from)) }

// CutOff drops all packets between a broker and the other brokers. Clients still reach it.
func (n *Network) CutOff(id kafka.BrokerID) {
	for ends := range n.links {
		if ends[0] == id || ends[1] == id {
			n.CutLink(ends[0], ends[1])
			n.CutLink(ends[1], ends[0])
		}
	}
}

// RepairLinks ends all cuts.
func (n *Network) RepairLinks() {
	for _, l := range n.links {
		l.Repair()
	}
}

// SetRoundTrip sets the round trip of every link.
func (n *Network) SetRoundTrip(d time.Duration) {
	for _, l := range n.links {
		l.SetRoundTrip(d)
	}
}
