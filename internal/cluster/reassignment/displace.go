package reassignment

import (
	"cmp"
	"slices"
)

// A broker with two large partitions can pass one on only if the receiver then gives up several small ones, and
// neither a step nor a swap sees that far. The search therefore tries such a transfer, lets steps and swaps repair
// the receiver, and takes everything back unless the result is better.

// For each broker, displacePartitionsMax large partitions are tried, each with displaceChainsMax chains.
const (
	displacePartitionsMax = 3
	displaceChainsMax     = 12
)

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
		for _, p := range large[:min(len(large), displacePartitionsMax)] {
			for _, c := range s.chainsFor(st, step{of: p, from: h, leadOnly: st.leadOnly}, held) {
				if s.work < workMax && s.try(st, c.steps) {
					return true
				}
			}
		}
	}
	return false
}

// chain is a sequence of steps in which each broker in between gets one large partition and passes another on.
type chain struct {
	steps []step
	// level is the last broker's level if it gives up all its small partitions, but at least actLevel.
	level float64
}

// chainsFor completes the step `first` to a shortest chain for each broker that can be reached. It returns those that
// end at the lowest levels, and among equal levels the shorter chains. The level only orders the chains, because the
// repair may also exchange large partitions.
func (s *search) chainsFor(st stage, first step, held [][]*plannedPartition) (found []chain) {
	g, reached := st.goal, map[*host]bool{first.from: true}
	for queue := [][]step{{first}}; len(queue) > 0 && len(reached) < len(s.open) && s.work < workMax; queue = queue[1:] {
		s.work += 4 * len(s.open)
		for _, to := range s.open {
			steps := slices.Clone(queue[0])
			x := &steps[len(steps)-1]
			x.to, x.leadOnly = to, st.leadOnly || g.isOfLeaders() && slices.Contains(x.of.to, to)
			if reached[to] || !s.allows(*x) {
				continue
			}
			reached[to], s.work = true, s.work+len(held[to.index])
			change := x.of.demand[g]
			for _, p := range held[to.index] {
				if p.demand[g] <= first.of.demand[g]/2 {
					change -= p.demand[g]
				} else if !slices.ContainsFunc(steps, func(earlier step) bool { return earlier.of == p }) {
					queue = append(queue, append(slices.Clip(steps), step{of: p, from: to, leadOnly: st.leadOnly}))
				}
			}
			found = append(found, chain{steps, max(to.gauges[g].levelWith(change), actLevel)})
		}
	}
	slices.SortStableFunc(found, func(a, b chain) int { return cmp.Compare(a.level, b.level) })
	return found[:min(len(found), displaceChainsMax)]
}

// try takes the steps and repairs their effects. It keeps the result if the first broker is relieved and the total
// cost is clearly lower, and reports whether it did.
func (s *search) try(st stage, steps []step) bool {
	before := make([][goals]gauge, len(s.hosts))
	for i, h := range s.hosts {
		before[i] = h.gauges
	}
	cost, giver := s.totalCost(), steps[0].from
	s.taken = s.taken[:0]
	for _, x := range steps {
		s.take(x)
	}
	s.trial = steps
	copies := []stage{{goalLeaderTraffic, false}}
	s.run(append(s.simpleTiers(), tier{s.sweep, copies}, tier{s.swap, copies}))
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
