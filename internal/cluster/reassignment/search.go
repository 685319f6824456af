package reassignment

import (
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
)

// search balances the heavy partitions when their traffic is known. It makes one change after another, and each
// lowers the sum of the brokers' costs (see costAt), so the search ends.
type search struct {
	*layout
	open []*host // open is sorted by the level of the current stage's goal, the lowest first.
	// work counts the candidates that were examined. The search stops at workMax, and the next plan continues.
	work int
	// orders caches each stage's partitions in the order in which they are tried.
	orders   map[stage][]*plannedPartition
	pausedAt map[stage]int
	taken    []step // taken lists the latest steps, so that a trial can be taken back.
	trial    []step // trial holds the steps that are being tried. Their partitions must stay meanwhile.
}

const (
	workMax = 12_000_000
	// A sweep pauses after sweepWork, plus stepWork for each step that it has taken.
	sweepWork, stepWork = 100_000, 100
	// receiversMax is how many possible receivers of one replica are compared.
	receiversMax = 3
	// worthDivisor excludes replicas that are not worth copying for their traffic: those whose traffic per byte is
	// below the mean divided by this number.
	worthDivisor = 20
)

// stage is one way to work on a goal: by changing leaders only, or by copying replicas.
type stage struct {
	goal     goal
	leadOnly bool
}

// step moves a partition's replica, or only its leadership, between two brokers. A leader's replica takes the
// leadership with it.
type step struct {
	of       *plannedPartition
	from, to *host
	leadOnly bool
}

func (x step) amounts() amounts { return x.of.demandOf(!x.leadOnly, x.of.to[0] == x.from) }

// tier is one kind of change, and the stages for which it is tried.
type tier struct {
	try    func(stage) (moved bool)
	stages []stage
}

// evenLoad runs the search.
func (l *layout) evenLoad(open []*host) {
	s := &search{layout: l, open: slices.Clone(open), orders: map[stage][]*plannedPartition{}, pausedAt: map[stage]int{}}
	tiers := append(s.simpleTiers(),
		tier{s.displace, []stage{{goalLeaderTraffic, true}, {goalWrites, false}}},
		tier{s.sweep, []stage{{goalLeaders, true}, {goalLeaderTraffic, false}, {goalReplicas, false}}},
		tier{s.swap, []stage{{goalLeaderTraffic, false}}},
		tier{s.displace, []stage{{goalLeaderTraffic, false}}})
	if len(l.in.Arrived) == 0 && !s.runOnce(tiers) {
		return
	}
	for _, h := range open {
		for g := range goals {
			h.gauges[g].alertLevel = actLevel
			h.gauges[g].add(0)
		}
	}
	s.run(tiers)
}

// simpleTiers returns the steps and swaps for disks and traffic. Leader changes come first, because they copy
// nothing. Writes come before disks, because a replica that moves for its traffic often helps the disks too.
func (s *search) simpleTiers() []tier {
	lead, disk, writes := stage{goalLeaderTraffic, true}, stage{goalDisk, false}, stage{goalWrites, false}
	return []tier{{s.sweep, []stage{lead, writes, disk}}, {s.swap, []stage{lead, disk, writes}}}
}

// run makes changes until no tier finds any.
func (s *search) run(tiers []tier) {
	for s.work < workMax && s.runOnce(tiers) {
	}
}

// runOnce runs the first tier that finds a change, and reports whether there was one.
func (s *search) runOnce(tiers []tier) (moved bool) {
	for n := 0; n < len(tiers) && !moved; n++ {
		for _, st := range tiers[n].stages {
			moved = tiers[n].try(st) || moved
		}
	}
	return moved
}

// orderOf returns the partitions that a stage may change, the cheapest for their effect first.
func (s *search) orderOf(st stage) []*plannedPartition {
	if order, cached := s.orders[st]; cached {
		return order
	}
	var bytes, demand float64
	for i := range s.parts {
		bytes, demand = bytes+float64(s.parts[i].demand[goalDisk]), demand+float64(s.parts[i].demand[st.goal])
	}
	// Partitions of equal price are scattered, so that all topics take part.
	s.orders[st] = s.sortedByPrice(scatterPrime, func(p *plannedPartition) (price float64, included bool) {
		switch {
		case p.demand[st.goal] == 0 || !p.isMovable():
			return 0, false
		case st.goal == goalDisk: // Disturb the traffic as little as possible.
			return float64(p.rate.In+1) / float64(p.size), true
		case st.goal == goalLeaders:
			return float64(p.demand[goalLeaderTraffic]), true
		case st.leadOnly:
			return 1 / float64(p.demand[st.goal]), true
		}
		price = float64(p.size) / float64(p.demand[st.goal])
		return price, st.goal == goalReplicas || price <= worthDivisor*bytes/demand
	})
	return s.orders[st]
}

// sortBy orders the brokers by their level, and reports whether any of them needs work. It uses insertion sort,
// because usually only two brokers are out of place.
func (s *search) sortBy(g goal) (uneven bool) {
	for i, h := range s.open {
		m := &h.gauges[g]
		uneven = uneven || m.isOver() || m.isUnder()
		for k := i; k > 0; k-- {
			if other := s.open[k-1]; other.gauges[g].level < m.level || other.gauges[g].level == m.level && other.id < h.id {
				break
			}
			s.open[k], s.open[k-1] = s.open[k-1], h
		}
	}
	return uneven
}

// sweep goes once over the stage's partitions, takes the best step of each, and reports whether it took any. If its
// steps become rare, another goal is probably in the way. The sweep then pauses, and resumes there next time.
func (s *search) sweep(st stage) bool {
	if !s.sortBy(st.goal) {
		return false
	}
	order, start, began, steps := s.orderOf(st), s.pausedAt[st], s.work, 0
	delete(s.pausedAt, st)
	for n := 0; n < len(order) && s.work < workMax; n++ {
		at := (start + n) % len(order)
		if steps > 0 && s.work-began > sweepWork+steps*stepWork {
			s.pausedAt[st] = at
			break
		}
		if best := s.bestStep(order[at], st); best.of != nil {
			s.take(best)
			if steps++; !s.sortBy(st.goal) {
				break
			}
		}
	}
	return steps > 0
}

// bestStep returns the partition's most useful step for the stage, or the zero step.
func (s *search) bestStep(p *plannedPartition, st stage) (best step) {
	var bestGain float64
	// consider reports whether the receiver counts toward receiversMax.
	consider := func(x step) (counts bool) {
		giver, taker := &x.from.gauges[st.goal], &x.to.gauges[st.goal]
		if s.work++; !giver.isOver() && !taker.isUnder() {
			return false
		}
		if helpOf(giver, taker, p.demand[st.goal]) == 0 {
			return true
		}
		if !s.allows(x) {
			return false
		}
		a := x.amounts()
		gain := s.gainOf(st.goal, x.from, x.to, &a)
		if !x.leadOnly && (p.HasReplica(x.to.id) || !p.HasReplica(x.from.id)) {
			gain *= 4 // The step changes a copy that is only planned, so it adds nothing to copy.
		}
		if gain > bestGain {
			best, bestGain = x, gain
		}
		return true
	}
	s.work += 6 // A visit reads memory that is rarely in the cache.
	if st.leadOnly {
		for _, to := range p.to[1:] {
			consider(step{p, p.to[0], to, true})
		}
		return best
	}
	for _, from := range p.to[:p.carriers(st.goal)] {
		giver, found := &from.gauges[st.goal], 0
		for _, to := range s.open {
			if level := to.gauges[st.goal].level; found == receiversMax || level >= giver.level || !giver.isOver() && level >= -doneLevel {
				break
			}
			if consider(step{p, from, to, false}) {
				found++
			}
		}
		if p.cause != meta.NotPlanned && !p.HasReplica(from.id) {
			for _, id := range p.Replicas {
				consider(step{p, from, s.host(id), false})
			}
		}
	}
	return best
}

// allows reports whether a step keeps the hard rules.
func (s *search) allows(x step) bool {
	p := x.of
	if slices.ContainsFunc(s.trial, func(tried step) bool { return tried.of == p }) {
		return false
	}
	if x.leadOnly {
		return p.to[0] == x.from && slices.Contains(p.to[1:], x.to) && s.mayTakeLead(p, x.to) && !p.isPinned(x.from, true)
	}
	if worsensRackSpread(p, x.from, x.to) || s.diffuses && x.to.excessDistance(p.to, x.from) > 0 && !p.HasReplica(x.to.id) {
		return false
	}
	if slices.Contains(p.to, x.to) || !slices.Contains(p.to, x.from) || p.isPinned(x.from, false) || s.hasArrived(p, x.from) {
		return false
	}
	if p.HasReplica(x.to.id) { // The step takes back a planned move. It must not undo the relief of a full disk.
		return x.to.fits(p.size-x.to.freed, s.in.Settings.MoveFill) && p.keepsLeaderRack(x.from, x.to)
	}
	return s.mayReplace(p, x.from, x.to)
}

// helpOf returns by how much a transfer of `n` evens out one goal, or 0 if that is little for the size of the transfer.
func helpOf(giver, taker *gauge, n int64) float64 {
	helps := excess(giver.level) + excess(taker.level) - excess(giver.levelWith(-n)) - excess(taker.levelWith(n))
	if size := math.Abs(float64(n)) * (giver.perUnit + taker.perUnit) / 2; helps > 0.5 || helps > size/2 {
		return helps
	}
	return 0
}

// gainOf rates the transfer of the amounts between two brokers. It returns 0 unless the transfer clearly helps the
// goal `g`, and the other goals lose less than half of that gain.
func (s *search) gainOf(g goal, from, to *host, a *amounts) float64 {
	s.work++
	helps := helpOf(&from.gauges[g], &to.gauges[g], a[g])
	if helps == 0 {
		return 0
	}
	s.work += 3
	gives, giverDrift := from.costOf(a, -1)
	takes, takerDrift := to.costOf(a, 1)
	if gain := -gives - takes; gain > goalWeights[g]*helps/2 {
		return max(gain/2, gain-driftWeight*(giverDrift+takerDrift))
	}
	return 0
}

func (s *search) take(x step) {
	s.work += len(s.open) / 4 // The brokers are sorted again after each step.
	s.taken = append(s.taken, x)
	if x.leadOnly {
		x.of.setPreferred(x.to)
		return
	}
	s.replaceReplica(x.of, slices.Index(x.of.to, x.from), x.to, meta.ReassignBalance)
}
