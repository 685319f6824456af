package reassignment

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
)

// mayLead reports whether the broker could lead the partition after the planned move. Its replica must be in sync
// or newly added, and its disk must not be full.
func (p *plannedPartition) mayLead(h *host) bool {
	return (p.stable || p.InSync(h.id) || !p.HasReplica(h.id)) && (h.disk == nil || !h.disk.Full)
}

// leaderBalancer moves preferred leaderships between brokers by reordering replica lists. If two brokers have no
// partition in common, it uses a chain of intermediate brokers, each of which gains one leadership and gives up
// another.
type leaderBalancer struct {
	count func(*host) int                     // count returns the number of leaderships that is being evened out.
	may   func(*plannedPartition, *host) bool // may reports whether the broker may take over the partition.
	led   map[*host][]*plannedPartition       // led holds, for each broker, the partitions whose preferred leadership it may give up.
	// even holds the brokers from which no chain leads to a broker with at least two fewer leaderships. Changes
	// among the other brokers cannot create such a chain.
	even map[*host]bool
}

// handover is one step in a chain of leadership transfers: the broker `from` gives up the partition at index `n` of
// its list.
type handover struct {
	from *host
	n    int
}

// evenTopicLeaders reorders replicas so that the brokers' counts of the topic's preferred leaderships differ by at
// most one, as far as the replica placement allows.
func (l *layout) evenTopicLeaders(t *topicLayout, open []*host) {
	count := func(h *host) int { return int(t.on(h).leaders) }
	var parts []*plannedPartition
	most := 0
	for i := range t.parts {
		if p := &t.parts[i]; p.class != deleted && !l.isSearched(p) && p.isMovable() {
			parts, most = append(parts, p), max(most, count(p.to[0]))
		}
	}
	if most < 2 {
		return
	}
	for _, p := range parts { // Direct transfers are cheaper to find than chains.
		best := p.to[0]
		for _, h := range p.to[1:] {
			if count(h) <= count(p.to[0])-2 && cmp.Or(count(h)-count(best), h.leaders[p.class]-best.leaders[p.class]) < 0 &&
				l.mayTakeLead(p, h) {
				best = h
			}
		}
		if best != p.to[0] {
			p.setPreferred(best)
		}
	}
	if t.counts == nil { // A small topic is on few of the brokers.
		open = nil
		for _, p := range parts {
			open = append(open, p.to...)
		}
	}
	(&leaderBalancer{count: count, may: l.mayTakeLead}).run(parts, open)
}

// evenLeaders reorders replicas so that the brokers' counts of preferred leaderships in class `c` differ by at most
// one, as far as that leaves each topic's leaders as even as they are.
func (l *layout) evenLeaders(c class, open []*host) {
	may := func(p *plannedPartition, h *host) bool {
		return p.ofTopic.on(p.to[0]).leaders > p.ofTopic.on(h).leaders && l.mayTakeLead(p, h)
	}
	all := 0
	for _, h := range open {
		all += h.leaders[c]
	}
	var parts []*plannedPartition
	for i := range l.parts {
		p := &l.parts[i]
		if p.class != c || !p.isMovable() {
			continue
		}
		lacks := func(h *host) bool { return h.leaders[c] < all/len(open) && may(p, h) }
		// Transfer directly from a broker above the mean to a broker below the mean.
		if n := slices.IndexFunc(p.to, lacks); n > 0 && p.to[0].leaders[c] > all/len(open) {
			p.setPreferred(p.to[n])
		}
		parts = append(parts, p)
	}
	(&leaderBalancer{count: func(h *host) int { return h.leaders[c] }, may: may}).run(parts, open)
}

// run evens out the counts of the brokers by transferring leaderships of the given partitions.
func (r *leaderBalancer) run(parts []*plannedPartition, open []*host) {
	r.led, r.even = map[*host][]*plannedPartition{}, map[*host]bool{}
	for _, p := range parts {
		r.led[p.to[0]] = append(r.led[p.to[0]], p)
	}
	byLeaders := func(a, b *host) int { return r.count(a) - r.count(b) }
	for rest := slices.Clone(open); len(rest) > 1; {
		most, least := slices.MaxFunc(rest, byLeaders), slices.MinFunc(rest, byLeaders)
		if byLeaders(most, least) < 2 {
			return
		}
		if !r.shiftOne(most) {
			rest = slices.DeleteFunc(rest, func(h *host) bool { return r.even[h] })
		}
	}
}

// shiftOne transfers one preferred leadership from `start`, along the shortest chain, to a broker with at least two
// fewer. It reports whether it found such a broker.
func (r *leaderBalancer) shiftOne(start *host) bool {
	steps := map[*host]handover{start: {}}
	for queue := []*host{start}; len(queue) > 0; queue = queue[1:] {
		for n, p := range r.led[queue[0]] {
			for _, h := range p.to[1:] {
				if _, reached := steps[h]; reached || r.even[h] || !r.may(p, h) {
					continue
				}
				steps[h], queue = handover{queue[0], n}, append(queue, h)
				if r.count(h) <= r.count(start)-2 {
					r.applyPath(h, steps)
					return true
				}
			}
		}
	}
	for h := range steps {
		r.even[h] = true
	}
	return false
}

// applyPath transfers one preferred leadership at each step of the chain, working backwards from the final broker
// `to`.
func (r *leaderBalancer) applyPath(to *host, steps map[*host]handover) {
	for step := steps[to]; step.from != nil; to, step = step.from, steps[step.from] {
		list := r.led[step.from]
		p, last := list[step.n], len(list)-1
		list[step.n] = list[last]
		r.led[step.from], r.led[to] = list[:last], append(r.led[to], p)
		p.setPreferred(to)
	}
}

// setPreferred makes the broker `h` the partition's preferred leader by swapping it to the front of the planned
// replica list.
func (p *plannedPartition) setPreferred(h *host) {
	p.to[0].assign(p, -1, false, true)
	h.assign(p, 1, false, true)
	p.to[slices.Index(p.to, h)], p.to[0] = p.to[0], h
	p.cause = cmp.Or(p.cause, meta.ReassignBalance)
}

// electPreferred plans a leader change for partitions that are not led by their preferred replica, so that a
// balance does not have to wait for leader.imbalance.check.interval.seconds.
func (l *layout) electPreferred() {
	for i := range l.parts {
		p := &l.parts[i]
		if p.Leader != p.to[0].id && p.class != deleted && p.isMovable() && p.mayLead(p.to[0]) {
			p.cause = meta.ReassignBalance
		}
	}
}
