// Package placementring decides which brokers are partners, meaning that they should hold replicas of the same
// partitions. The controller's replica placement and the reassignment planner use it. It does no I/O.
//
// If any three brokers may share a partition, then in a large cluster almost every set of three does, and the loss
// of any three disks loses records. The brokers are therefore arranged in a ring, and the replicas of a partition
// are kept close together on it. A broker's position is derived from its id, so a new broker is inserted between
// existing ones and changes the partners of only a few. The brokers of each rack are spread evenly around the ring.
package placementring

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// partnersPerSide is how many neighbors on each side of a broker in the ring are its partners for replica
// placement.
const partnersPerSide = 10

// Ring is the circular order of the brokers that hold partitions.
type Ring struct {
	positions map[kafka.BrokerID]Position
}

// Position is a broker's position in the ring. A broker with the zero Position is a partner of every broker.
type Position struct{ at, of int }

// scatter maps consecutive or evenly spaced integers to evenly distributed values in [0, 1), by multiplying with
// the golden ratio.
func scatter(n int) float64 { return float64(uint32(n)*0x9e3779b9) / (1 << 32) }

// Of builds the ring for a cluster. A broker that is down keeps its position. The ring is empty if the cluster is
// so small that all brokers are partners.
func Of(image *meta.Image) Ring {
	hosts := image.Hosts()
	if len(hosts) <= 2*partnersPerSide+1 {
		return Ring{}
	}
	slices.SortFunc(hosts, func(a, b *meta.Broker) int { return cmp.Compare(scatter(int(a.ID)), scatter(int(b.ID))) })
	sizes, offsets := map[string]int{}, map[string]float64{}
	for _, b := range hosts {
		if sizes[b.Rack]++; sizes[b.Rack] == 1 {
			offsets[b.Rack] = scatter(len(sizes))
		}
	}
	ranks, angles := map[string]int{}, map[kafka.BrokerID]float64{}
	for _, b := range hosts {
		angles[b.ID] = (float64(ranks[b.Rack]) + offsets[b.Rack]) / float64(sizes[b.Rack])
		ranks[b.Rack]++
	}
	slices.SortStableFunc(hosts, func(a, b *meta.Broker) int { return cmp.Compare(angles[a.ID], angles[b.ID]) })
	r := Ring{positions: make(map[kafka.BrokerID]Position, len(hosts))}
	for at, b := range hosts {
		r.positions[b.ID] = Position{at: at, of: len(hosts)}
	}
	return r
}

// LimitsPlacement reports whether the cluster is so large that not all brokers are partners of each other.
func (r Ring) LimitsPlacement() bool { return len(r.positions) > 0 }

// PositionOf returns a broker's position, or the zero Position if the broker is not in the ring.
func (r Ring) PositionOf(id kafka.BrokerID) Position { return r.positions[id] }

// ExcessDistance returns by how many ring positions `other` is too far away to be a partner, or 0 if it is a
// partner.
func (p Position) ExcessDistance(other Position) int {
	if p.of == 0 || other.of == 0 {
		return 0
	}
	apart := max(p.at-other.at, other.at-p.at)
	return max(0, min(apart, p.of-apart)-partnersPerSide)
}
