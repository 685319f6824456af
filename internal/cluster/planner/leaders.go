package planner

import (
	"slices"

	"holdfast/internal/cluster/meta"
)

// mayLead reports whether a replica can be the leader once it has the partition.
func (p *part) mayLead(h *host) bool {
	return (p.InSync(h.id) || !p.HasReplica(h.id)) && (h.disk == nil || !h.disk.Full)
}

// relay passes preferred leaderships on by changing the order of replicas. Where two brokers share no partition, those
// between them each take one and give another.
type relay struct {
	class class
	led   map[*host][]*part // what each may give
	// even are the brokers from which no way leads to one with two fewer. Nothing that happens elsewhere changes that.
	even map[*host]bool
}

// handover is the last step of a way: a broker gives the nth of its partitions.
type handover struct {
	from *host
	n    int
}

// evenLeaders leaves no broker the first replica of two partitions more than another, as far as their replicas allow.
func (l *layout) evenLeaders(c class, open []*host) {
	r := relay{class: c, led: map[*host][]*part{}, even: map[*host]bool{}}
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
		if p.class != c || !p.isFree() {
			continue
		}
		lacks := func(h *host) bool { return h.leaders[c] < all/len(open) && p.mayLead(h) }
		if n := slices.IndexFunc(p.to, lacks); n > 0 && p.to[0].leaders[c] > all/len(open) { // straight to where they lack
			p.prefer(p.to[n])
		}
		r.led[p.to[0]] = append(r.led[p.to[0]], p)
	}
	byLeaders := func(a, b *host) int { return a.leaders[c] - b.leaders[c] }
	for rest := slices.Clone(open); len(rest) > 1; {
		most, least := slices.MaxFunc(rest, byLeaders), slices.MinFunc(rest, byLeaders)
		if byLeaders(most, least) < 2 {
			return
		}
		if !r.pass(most) {
			rest = slices.DeleteFunc(rest, func(h *host) bool { return r.even[h] })
		}
	}
}

// evenTopic passes leaderships from brokers above the mean to those below it, as far as that evens out one topic, too.
// Otherwise a new broker would lead all of the first topics, and none of the others.
func evenTopic(parts []part, c class, mean int) {
	leads := map[*host]int{}
	for i := range parts {
		if parts[i].class == c {
			leads[parts[i].to[0]]++
		}
	}
	for i := range parts {
		p := &parts[i]
		from, to := p.to[0], p.to[0]
		if p.class != c || from.leaders[c] <= mean || !p.isFree() {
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
			p.prefer(to)
		}
	}
}

// pass takes one leadership from a broker to the nearest one with two fewer, and reports whether there is one.
func (r *relay) pass(start *host) bool {
	ways := map[*host]handover{start: {}}
	for queue := []*host{start}; len(queue) > 0; queue = queue[1:] {
		for n, p := range r.led[queue[0]] {
			for _, h := range p.to[1:] {
				if _, reached := ways[h]; reached || r.even[h] || !p.mayLead(h) {
					continue
				}
				ways[h], queue = handover{queue[0], n}, append(queue, h)
				if h.leaders[r.class] <= start.leaders[r.class]-2 {
					r.hand(h, ways)
					return true
				}
			}
		}
	}
	for h := range ways {
		r.even[h] = true
	}
	return false
}

// hand goes back along the way to a broker.
func (r *relay) hand(to *host, ways map[*host]handover) {
	for step := ways[to]; step.from != nil; to, step = step.from, ways[step.from] {
		list := r.led[step.from]
		p, last := list[step.n], len(list)-1
		list[step.n] = list[last]
		r.led[step.from], r.led[to] = list[:last], append(r.led[to], p)
		p.prefer(to)
	}
}

// prefer makes a replica the first.
func (p *part) prefer(h *host) {
	p.to[0].leaders[p.class]--
	h.leaders[p.class]++
	p.to[slices.Index(p.to, h)], p.to[0] = p.to[0], h
	p.cause = meta.MoveBalance
}

// electPreferred has the first replica lead, without the wait for leader.imbalance.check.interval.seconds.
func (l *layout) electPreferred() {
	for i := range l.parts {
		p := &l.parts[i]
		if p.Leader != p.to[0].id && p.class != deleted && p.isFree() && p.mayLead(p.to[0]) {
			p.cause = meta.MoveBalance
		}
	}
}
