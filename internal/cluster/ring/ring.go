// Package ring says which brokers are partners, and so should share partitions. It is pure.
//
// If any three brokers may share a partition, then in a large cluster almost any three do, and any three lost disks lose records.
// So brokers stand in a ring, and the replicas of a partition stay close together. A broker's place follows from its id: a new one
// comes to stand between others, and changes the partners of few. The brokers of each rack are spread evenly.
package ring

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// reach is how many partners a broker has on each side.
const reach = 10

// Ring has the brokers that hold partitions.
type Ring struct {
	places map[kafka.BrokerID]Place
}

// Place is where a broker stands. The zero one is everybody's partner.
type Place struct{ at, of int }

// scatter spreads numbers that follow each other, or are equally far apart, evenly from 0 to below 1: by the golden ratio.
func scatter(n int) float64 { return float64(uint32(n)*0x9e3779b9) / (1 << 32) }

// Of makes the ring of a cluster. A broker that is down keeps its place.
func Of(image *meta.Image) Ring {
	hosts := image.Hosts()
	if len(hosts) <= 2*reach+1 {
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
	r := Ring{places: make(map[kafka.BrokerID]Place, len(hosts))}
	for at, b := range hosts {
		r.places[b.ID] = Place{at: at, of: len(hosts)}
	}
	return r
}

// HasStrangers reports whether the cluster is so large that not all brokers are partners.
func (r Ring) HasStrangers() bool { return len(r.places) > 0 }

// PlaceOf finds a broker.
func (r Ring) PlaceOf(id kafka.BrokerID) Place { return r.places[id] }

// Beyond is by how many places another broker is too far away to be a partner; 0: it is one.
func (p Place) Beyond(other Place) int {
	if p.of == 0 || other.of == 0 {
		return 0
	}
	apart := max(p.at-other.at, other.at-p.at)
	return max(0, min(apart, p.of-apart)-reach)
}
