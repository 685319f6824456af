package reassignment

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
)

// wantsLeaderOn reports whether the topic's leader.racks names the broker's rack.
func (t *topicLayout) wantsLeaderOn(h *host) bool { return slices.Contains(t.leaderRacks, h.rackName) }

// keepsLeaderRack reports whether a replica or a leadership may go from one broker to another without taking the
// preferred leader out of the topic's leader.racks.
func (p *plannedPartition) keepsLeaderRack(from, to *host) bool {
	return p.to[0] != from || !p.ofTopic.wantsLeaderOn(from) || p.ofTopic.wantsLeaderOn(to)
}

// mayTakeLead reports whether a balance may make the broker the partition's preferred leader.
func (l *layout) mayTakeLead(p *plannedPartition, h *host) bool {
	return p.mayLead(h) && p.keepsLeaderRack(p.to[0], h) && !(p.movedLately && l.left[departure{Replica{p.id(), h.id}, true}])
}

// preferLeaderRacks gives each movable partition a preferred leader in its topic's leader.racks. If the partition has
// no replica there, it moves one.
func (l *layout) preferLeaderRacks() {
	for _, t := range l.topics {
		if len(t.leaderRacks) == 0 {
			continue
		}
		inside := slices.DeleteFunc(l.openHosts(), func(h *host) bool { return !t.wantsLeaderOn(h) })
		for i := range t.parts {
			if p := &t.parts[i]; p.class != deleted && !t.wantsLeaderOn(p.to[0]) && p.isMovable() {
				if !slices.ContainsFunc(p.to, t.wantsLeaderOn) {
					l.moveInto(p, inside)
				}
				l.leadInLeaderRack(p)
			}
		}
	}
}

// moveInto moves one of the partition's replicas to the best of the brokers `inside`, if the hard rules allow it.
func (l *layout) moveInto(p *plannedPartition, inside []*host) {
	for n, from := range p.to {
		var best *host
		rest := slices.Delete(slices.Clone(p.to), n, n+1)
		for _, to := range inside {
			if l.mayMoveFrom(p, from) && l.mayReplace(p, from, to) && (best == nil || l.prefers(p, to, best, rest)) {
				best = to
			}
		}
		if best != nil {
			l.replaceReplica(p, n, best, meta.ReassignBalance)
			return
		}
	}
}

// leadInLeaderRack makes a replica in the topic's leader.racks the preferred leader, if one may lead and the present
// preferred leader is elsewhere.
func (l *layout) leadInLeaderRack(p *plannedPartition) {
	t := p.ofTopic
	if len(t.leaderRacks) == 0 || t.wantsLeaderOn(p.to[0]) {
		return
	}
	inside := slices.DeleteFunc(slices.Clone(p.to), func(h *host) bool { return !t.wantsLeaderOn(h) || !l.mayTakeLead(p, h) })
	if len(inside) > 0 {
		p.setPreferred(slices.MinFunc(inside, func(a, b *host) int { return cmp.Compare(t.on(a).leaders, t.on(b).leaders) }))
	}
}
