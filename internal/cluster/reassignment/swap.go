package reassignment

import (
	"slices"
)

// A single step often cannot help: every partition is larger than the gap between two brokers, or it would disturb
// another goal. Two brokers then exchange a partition each.

const (
	// swapPartnersMax is how many brokers are tried as the other side of a swap.
	swapPartnersMax = 8
	// Each side of a swap offers at most swapOffersMax partitions, out of at most swapExaminedMax.
	swapOffersMax   = 40
	swapExaminedMax = 400
)

// swap makes exchanges for the brokers that are uneven, and reports whether it made any.
func (s *search) swap(st stage) (moved bool) {
	isUneven := func(h *host) bool { return h.gauges[st.goal].isUneven() }
	if !slices.ContainsFunc(s.open, isUneven) {
		return false
	}
	held := s.heldFor(st)
	for _, h := range s.hosts {
		for h.state == hostOpen && isUneven(h) && s.work < workMax && s.swapOnce(st, h, held) {
			moved = true
		}
	}
	return moved
}

// heldFor returns, by host.index, the movable partitions whose demand for the stage's goal each broker carries.
func (s *search) heldFor(st stage) [][]*plannedPartition {
	held := make([][]*plannedPartition, len(s.hosts))
	for i := range s.parts {
		if p := &s.parts[i]; p.class == heavy && p.isMovable() {
			for _, h := range p.to[:p.carriers(st.goal)] {
				held[h.index] = append(held[h.index], p)
			}
		}
	}
	s.work += 2 * len(s.parts)
	return held
}

// swapOnce makes the best exchange between the broker and the first partner that has a useful one. It tries the
// brokers at the opposite end of the goal first.
func (s *search) swapOnce(st stage, h *host, held [][]*plannedPartition) bool {
	s.sortBy(st.goal)
	others, tried := slices.Clone(s.open), 0
	if h.gauges[st.goal].level < 0 {
		slices.Reverse(others)
	}
	for _, other := range others {
		if other == h || tried == swapPartnersMax {
			break
		}
		gives := s.offers(held[h.index], step{from: h, to: other, leadOnly: st.leadOnly})
		if len(gives) == 0 {
			continue
		}
		tried++
		takes := s.offers(held[other.index], step{from: other, to: h, leadOnly: st.leadOnly})
		if give, take := s.bestPair(st.goal, gives, takes); give.of != nil {
			s.take(give)
			s.take(take)
			return true
		}
	}
	return false
}

// offers returns a scattered sample of the allowed steps between the two brokers of `x`.
func (s *search) offers(held []*plannedPartition, x step) (list []step) {
	for n := 0; n < min(len(held), swapExaminedMax) && len(list) < swapOffersMax; n++ {
		s.work += 2
		if x.of = held[n*scatterPrime%len(held)]; s.allows(x) {
			list = append(list, x)
		}
	}
	return list
}

func (s *search) bestPair(g goal, gives, takes []step) (give, take step) {
	var best float64
	for _, x := range gives {
		given := x.amounts()
		for _, y := range takes {
			net := y.amounts()
			for k := range net {
				net[k] = given[k] - net[k]
			}
			if gain := s.gainOf(g, x.from, x.to, &net); gain > best {
				give, take, best = x, y, gain
			}
		}
	}
	return give, take
}
