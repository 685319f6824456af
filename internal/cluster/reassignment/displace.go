package reassignment

import (
	"cmp"
	"slices"
)

// A broker with two large partitions can pass one on only if the receiver then gives up several small ones, and
// neither a step nor a swap sees that far. The search therefore tries such a transfer, lets the cheaper stages repair
// the receiver, and takes everything back unless the result is better.

// displaceTriesMax is how many of a broker's large partitions are tried.
const displaceTriesMax = 3

// displace makes such trials for the brokers that carry too much, and reports whether one succeeded.
func (s *search) displace(st stage) bool {
	var held [][]*plannedPartition
	for _, h := range s.hosts {
		m := &h.gauges[st.goal]
		if h.state != hostOpen || m.level < 0 || !m.isUneven() || s.work >= workMax {
			continue
		}
		if held == nil {
			held = s.heldFor(st)
		}
		large := slices.DeleteFunc(slices.Clone(held[h.index]), func(p *plannedPartition) bool {
			return float64(p.demand[st.goal])*m.perUnit < actLevel
		})
		slices.SortStableFunc(large, func(a, b *plannedPartition) int { return cmp.Compare(b.demand[st.goal], a.demand[st.goal]) })
		for _, p := range large[:min(len(large), displaceTriesMax)] {
			if chain := s.chainFor(st, step{of: p, from: h, leadOnly: st.leadOnly}, held); chain != nil && s.try(st, chain) {
				return true
			}
		}
	}
	return false
}

// chainFor completes the step `first` to a shortest chain that ends at a broker with few large partitions. Each broker
// in between gets one large partition and passes another on. It returns nil if there is no such chain.
func (s *search) chainFor(st stage, first step, held [][]*plannedPartition) []step {
	g := st.goal
	isSmall := func(p *plannedPartition) bool { return p.demand[g] <= first.of.demand[g]/2 }
	// levelWith returns a broker's level if it had only its large partitions, and `more`.
	levelWith := func(h *host, more int64) float64 {
		s.work += len(held[h.index])
		for _, p := range held[h.index] {
			if isSmall(p) {
				more -= p.demand[g]
			}
		}
		return h.gauges[g].levelWith(more)
	}
	limit, reached := first.from.gauges[g].level-1, map[*host]bool{first.from: true}
	for queue := [][]step{{first}}; len(queue) > 0 && s.work < workMax; queue = queue[1:] {
		var best []step
		lowest := limit
		for _, to := range s.hosts {
			chain := slices.Clone(queue[0])
			x := &chain[len(chain)-1]
			x.to, x.leadOnly = to, st.leadOnly || g.isOfLeaders() && slices.Contains(x.of.to, to)
			if to.state != hostOpen || reached[to] || !s.allows(*x) {
				continue
			}
			reached[to] = true
			level := levelWith(to, x.of.demand[g])
			if level < lowest {
				best, lowest = chain, level
			}
			for _, p := range held[to.index] {
				isTaken := slices.ContainsFunc(chain, func(earlier step) bool { return earlier.of == p })
				if !isSmall(p) && !isTaken && level-float64(p.demand[g])*to.gauges[g].perUnit < limit {
					queue = append(queue, append(slices.Clip(chain), step{of: p, from: to, leadOnly: st.leadOnly}))
				}
			}
		}
		if s.work += 4 * len(s.hosts); best != nil {
			return best
		}
	}
	return nil
}

// try takes the steps and repairs their effects. It keeps the result if the first broker is relieved and the total
// cost is clearly lower, and reports whether it did.
func (s *search) try(st stage, chain []step) bool {
	before := make([][goals]gauge, len(s.hosts))
	for i, h := range s.hosts {
		before[i] = h.gauges
	}
	cost, giver := s.totalCost(), chain[0].from
	s.taken = s.taken[:0]
	for _, x := range chain {
		s.take(x)
	}
	s.trial = chain
	s.run(s.simpleTiers())
	s.trial = nil
	if giver.gauges[st.goal].level < before[giver.index][st.goal].level-0.5 && s.totalCost() < cost-goalWeights[st.goal]/2 {
		return true
	}
	for _, x := range slices.Backward(slices.Clone(s.taken)) {
		s.take(step{x.of, x.to, x.from, x.leadOnly})
	}
	for i, h := range s.hosts {
		h.gauges = before[i]
	}
	return false
}

func (s *search) totalCost() (cost float64) {
	for _, h := range s.hosts {
		for g := range goals {
			cost += costAt(g, h.gauges[g].level)
		}
	}
	return cost
}
