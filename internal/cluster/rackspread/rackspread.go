// Package rackspread judges how well a partition's replicas are spread over the racks. Replica placement, the
// reassignment planner and the health check share it. It does no I/O.
//
// A broker without broker.rack may stand in any rack. It therefore adds no rack to a partition, and no replica is moved
// to it for the sake of racks.
package rackspread

import "holdfast/internal/cluster/meta"

// Racks counts some brokers by their racks.
type Racks struct {
	sizes   map[string]int
	unknown int // unknown counts the brokers without a rack.
}

// Of returns the racks of the brokers that hold partitions and for which `counts` returns true.
func Of(image *meta.Image, counts func(*meta.Broker) bool) Racks {
	r := Racks{sizes: map[string]int{}}
	for _, b := range image.Hosts() {
		switch {
		case !counts(b):
		case b.Rack == "":
			r.unknown++
		default:
			r.sizes[b.Rack]++
		}
	}
	return r
}

// OfAll returns the racks of all brokers that hold partitions, whether or not they run.
func OfAll(image *meta.Image) Racks { return Of(image, func(*meta.Broker) bool { return true }) }

// Count returns the number of racks.
func (r Racks) Count() int { return len(r.sizes) }

// CanImprove reports whether one of the replicas could go to one of these brokers, in a rack that has fewer of them.
// `replicas` holds the rack of each replica.
func (r Racks) CanImprove(replicas []string) bool {
	if len(r.sizes) < 2 || len(replicas) < 2 {
		return false
	}
	shared := 0 // the largest number of other replicas with which a replica shares its rack
	for _, rack := range replicas {
		if rack == "" {
			shared = max(shared, 1)
		} else {
			shared = max(shared, count(replicas, rack)-1)
		}
	}
	if shared == 0 {
		return false
	}
	for rack, size := range r.sizes {
		if count(replicas, rack) < min(size, shared) {
			return true
		}
	}
	return false
}

// MayImproveLater is like CanImprove, but also allows for the brokers without a rack getting a rack of their own.
func (r Racks) MayImproveLater(replicas []string) bool {
	if r.unknown == 0 || len(r.sizes) == 0 || len(replicas) < 2 {
		return r.CanImprove(replicas)
	}
	_, most := Fullest(replicas)
	return most > 1 || count(replicas, "") > 0
}

// LeastInFullest returns how many of a partition's replicas its fullest rack has in the best placement on these brokers.
func (r Racks) LeastInFullest(replicas int) int {
	for most := 1; most < replicas; most++ {
		room := 0
		for _, size := range r.sizes {
			room += min(size, most)
		}
		if room >= replicas {
			return most
		}
	}
	return replicas
}

// Fullest returns the rack that occurs most often in the list, and how often. Empty names do not count.
func Fullest(racks []string) (fullest string, most int) {
	for _, rack := range racks {
		if n := count(racks, rack); rack != "" && n > most {
			fullest, most = rack, n
		}
	}
	return fullest, most
}

func count(racks []string, rack string) (n int) {
	for _, other := range racks {
		if other == rack {
			n++
		}
	}
	return n
}
