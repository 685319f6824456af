package labcluster

import (
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// PacketBytesMax is the largest message that still reaches other brokers from a broker that loses large packets.
const PacketBytesMax = 1400

// PeerLink is the network link between two brokers. The lower broker ID comes first.
type PeerLink [2]kafka.BrokerID

// PeerLinks lists all links between the three brokers.
var PeerLinks = []PeerLink{{1, 2}, {1, 3}, {2, 3}}

// Direction is one direction of the link between two brokers.
type Direction struct {
	From kafka.BrokerID `json:"from"`
	To   kafka.BrokerID `json:"to"`
}

func (l PeerLink) directions() (there, back Direction) {
	return Direction{l[0], l[1]}, Direction{l[1], l[0]}
}

// doToLink cuts or reconnects the link between the action's two brokers, in both directions or only from Broker to
// Other.
func (t *Cluster) doToLink(a Action) error {
	l := PeerLink{min(a.Broker, a.Other), max(a.Broker, a.Other)}
	switch {
	case !slices.Contains(PeerLinks, l):
		return fmt.Errorf("there is no link between brokers %d and %d", a.Broker, a.Other)
	case a.Verb == Cut, a.Verb == Connect:
		t.setCut(l, a.Verb == Cut)
	default:
		t.setDirectionCut(Direction{a.Broker, a.Other}, a.Verb == CutOneWay)
	}
	return nil
}

func (t *Cluster) setCut(l PeerLink, cut bool) {
	there, back := l.directions()
	t.setDirectionCut(there, cut)
	t.setDirectionCut(back, cut)
}

func (t *Cluster) setDirectionCut(w Direction, cut bool) {
	t.cut[w] = cut
	t.network.Cut(hostOf(w.From), hostOf(w.To), cut)
}

// cuts returns the links that are cut in both directions, and the cut direction of each link that is cut only one
// way.
func (t *Cluster) cuts() (links []PeerLink, oneWay []Direction) {
	links, oneWay = []PeerLink{}, []Direction{}
	for _, l := range PeerLinks {
		switch there, back := l.directions(); {
		case t.cut[there] && t.cut[back]:
			links = append(links, l)
		case t.cut[there]:
			oneWay = append(oneWay, there)
		case t.cut[back]:
			oneWay = append(oneWay, back)
		}
	}
	return links, oneWay
}

// loseLargePackets starts or stops dropping the large packets that the machine sends to other brokers. Traffic to
// clients is not affected.
func (m *machine) loseLargePackets(lose bool) {
	limit := 0
	if m.seen.LosesLarge = lose; lose {
		limit = PacketBytesMax
	}
	for _, other := range m.cluster.machines {
		if other != m {
			m.cluster.network.LimitPackets(hostOf(m.id), hostOf(other.id), limit)
		}
	}
	m.cluster.largeRecords.Store(slices.ContainsFunc(m.cluster.machines, func(m *machine) bool { return m.seen.LosesLarge }))
}
