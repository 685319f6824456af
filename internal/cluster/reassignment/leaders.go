package reassignment

import (
	"slices"

	"holdfast/internal/cluster/meta"
)

// mayLead reports whether the broker could lead the partition after the planned move. Its replica must be in sync
// or newly added, and its disk must not be full.
func (p *plannedPartition) mayLead(h *host) bool {
	return (p.InSync(h.id) || !p.HasReplica(h.id)) && (h.disk == nil || !h.disk.Full)
}

// leaderBalancer moves preferred leaderships between brokers by reordering replica lists. If two brokers have no
// partition in common, it uses a chain of intermediate brokers, each of which gains one leadership and gives up
// another.
type leaderBalancer struct {
	class class
	led   map[*host][]*plannedPartition // led holds, for each broker, the partitions whose preferred leadership it may give up.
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

// evenLeaders reorders replicas so that the brokers' counts of preferred leaderships in class `c` differ by at most
// one, as far as the replica placement allows.
func (l *layout) evenLeaders(c class, open []*host) {
	r := leaderBalancer{class: c, led: map[*host][]*plannedPartition{}, even: map[*host]bool{}}
	all := 0
	for _, h := range open {
		all += h.leaders[c]
	}
	for rest := l.parts; len(rest) > 0; {
		n := len(rest[0].topic.Partitions)
		evenTopic(rest[:n], c, all/len(open))
		rest = rest[n:]
	}
	for i := range l.parts {
		p := &l.parts[i]
		if p.class != c || !p.isMovable() {
			continue
		}
		lacks := func(h *host) bool { return h.leaders[c] < all/len(open) && p.mayLead(h) }
		// Transfer directly from a broker above the mean to a broker below the mean.
		if n := slices.IndexFunc(p.to, lacks); n > 0 && p.to[0].leaders[c] > all/len(open) {
			p.setPreferred(p.to[n])
		}
		r.led[p.to[0]] = append(r.led[p.to[0]], p)
	}
	byLeaders := func(a, b *host) int { return a.leaders[c] - b.leaders[c] }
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

// evenTopic transfers preferred leaderships of one topic from brokers above the mean to brokers below it, as long
// as that also evens out the topic's own leaders. Otherwise a new broker would lead all partitions of the first
// topics and none of the others.
func evenTopic(parts []plannedPartition, c class, mean int) {
	leads := map[*host]int{}
	for i := range parts {
		if parts[i].class == c {
			leads[parts[i].to[0]]++
		}
	}
	for i := range parts {
		p := &parts[i]
		from, to := p.to[0], p.to[0]
		if p.class != c || from.leaders[c] <= mean || !p.isMovable() {
			continue
		}
		for _, h := range p.to[1:] {
			if h.leaders[c] < mean && leads[h] < leads[to] && p.mayLead(h) {
				to = h
			}
		}
		if leads[from]-leads[to] >= 2 {
			leads[from]--
			leads[to]++
			p.setPreferred(to)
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
				if _, reached := steps[h]; reached || r.even[h] || !p.mayLead(h) {
					continue
				}
				steps[h], queue = handover{queue[0], n}, append(queue, h)
				if h.leaders[r.class] <= start.leaders[r.class]-2 {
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
	p.to[0].leaders[p.class]--
	h.leaders[p.class]++
	p.to[slices.Index(p.to, h)], p.to[0] = p.to[0], h
	p.cause = meta.ReassignBalance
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
