package reassignment

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rackspread"
)

// noRack is the rack of a broker that adds no rack to a partition.
const noRack = 0

// racksOf returns the number of distinct racks among the brokers, and at least 1.
func racksOf(hosts []*host) (n int) {
	for i, h := range hosts {
		if h.rack != noRack && !slices.ContainsFunc(hosts[:i], func(x *host) bool { return x.rack == h.rack }) {
			n++
		}
	}
	return max(n, 1)
}

// rackCost says how bad it is for the broker `of` to hold a replica beside `hosts`. It is 0 in a rack that none of them
// has, and grows with each other one in its rack. A broker without a rack may share one, so it comes in between.
func rackCost(hosts []*host, of *host) (cost int) {
	if of.rack == noRack {
		return 1
	}
	for _, h := range hosts {
		if h.rack == of.rack && h != of {
			cost += 2
		}
	}
	return cost
}

// worstPlaced returns the positions in `hosts`, the highest rackCost first. Among equals the last comes first, so that the
// preferred leader stays in place.
func worstPlaced(hosts []*host) []int {
	positions := make([]int, len(hosts))
	for n := range positions {
		positions[n] = n
	}
	slices.SortFunc(positions, func(a, b int) int { return cmp.Or(rackCost(hosts, hosts[b])-rackCost(hosts, hosts[a]), b-a) })
	return positions
}

// worstRackCost returns the highest rackCost among the brokers of a partition.
func worstRackCost(hosts []*host) (cost int) {
	for _, h := range hosts {
		cost = max(cost, rackCost(hosts, h))
	}
	return cost
}

func rackNames(hosts []*host) []string {
	names := make([]string, len(hosts))
	for n, h := range hosts {
		names[n] = h.rackName
	}
	return names
}

// openRacks returns the racks of the live brokers that are not being emptied.
func (l *layout) openRacks() rackspread.Racks {
	return rackspread.Of(l.in.Image, func(b *meta.Broker) bool { return l.host(b.ID).state == hostOpen })
}

// isNarrow reports whether the partition's planned replicas could be spread better over the racks `open`.
func (p *plannedPartition) isNarrow(open rackspread.Racks) bool {
	return p.class != deleted && open.Count() > 1 && worstRackCost(p.to) > 0 && open.CanImprove(rackNames(p.to))
}

// spread plans moves that distribute partitions more evenly over the racks. It handles the partitions that are marked
// as narrowed. Other partitions are handled only if `all` is true, as in a balance, because an operator may have chosen
// their racks on purpose.
func (l *layout) spread(all bool) {
	open := l.openRacks()
	withRack := slices.DeleteFunc(slices.Clone(l.hosts), func(h *host) bool { return h.rack == noRack })
	for i := range l.parts {
		p := &l.parts[i]
		if !all && !p.Narrowed || !p.isNarrow(open) || !p.isMovable() {
			continue
		}
		for l.spreadOne(p, withRack) {
			l.leadInLeaderRack(p)
		}
		if p.cause != meta.NotPlanned {
			l.evenLeaderOf(p)
		}
		// The mark stays while a rack is still down, or a broker still has none.
		p.narrowed = p.narrowed && l.racks.MayImproveLater(rackNames(p.to))
	}
}

// spreadOne moves the worst placed replica to one of the `targets` in a rack with fewer replicas. It reports whether it did.
func (l *layout) spreadOne(p *plannedPartition, targets []*host) bool {
	to := l.bestOf(targets, p, p.to, l.in.Settings.MoveFill)
	if to == nil {
		return false
	}
	for _, n := range worstPlaced(p.to) {
		switch from := p.to[n]; {
		case rackCost(p.to, to) >= rackCost(p.to, from):
			return false
		case p.Narrowed:
			l.replaceReplica(p, n, to, meta.ReassignSpread)
			return true
		case l.mayMoveFrom(p, from):
			l.replaceReplica(p, n, to, meta.ReassignBalance)
			return true
		}
	}
	return false
}

// evenLeaderOf makes the replica that leads the fewest of the topic the preferred leader, if it leads at least two fewer
// than the present one. Otherwise the racks that had all replicas before a spread would keep all leaders.
func (l *layout) evenLeaderOf(p *plannedPartition) {
	best := p.to[0]
	for _, h := range p.to[1:] {
		if leaders := p.ofTopic.on(h).leaders; leaders < p.ofTopic.on(best).leaders && leaders <= p.ofTopic.on(p.to[0]).leaders-2 &&
			!h.demoted && l.mayTakeLead(p, h) {
			best = h
		}
	}
	if best != p.to[0] {
		p.setPreferred(best)
	}
}
