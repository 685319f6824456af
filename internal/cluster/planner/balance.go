package planner

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// tolerance is how far from the mean a broker may stay, in percent.
	tolerance = 5
	// relieveAbove is how many percent above move.disk.max.percent a disk is relieved.
	relieveAbove = 5
)

// awaited is a broker that has to be back, or to report, before a balance goes on; NoBroker: none.
func (l *layout) awaited() kafka.BrokerID {
	for _, h := range l.hosts {
		isLive, holds := l.in.Image.Broker(h.id).IsLive(), l.in.Image.ShareOf(h.id).Replicas > 0
		if !isLive && holds || h.standing == open && h.disk == nil && len(l.in.Disks) > 0 {
			return h.id
		}
	}
	return kafka.NoBroker
}

// scale balances one class of partitions.
type scale struct {
	*layout
	class       class
	open        []*host           // the lightest first
	held        map[*host][]*part // what may move, the largest first
	mean, slack int64
}

func (l *layout) balance() {
	open := slices.DeleteFunc(slices.Clone(l.hosts), func(h *host) bool { return h.standing != open })
	if len(open) < 2 {
		return
	}
	for c := range deleted {
		s := newScale(l, c, open)
		if c == heavy {
			s.relieve()
		}
		s.pass(true)
		for s.pass(false) {
		}
	}
	for l.evenLeaders() {
	}
	l.electPreferred()
}

func newScale(l *layout, c class, open []*host) *scale {
	s := &scale{layout: l, class: c, open: slices.Clone(open), held: map[*host][]*part{}}
	var free []*part
	for i := range l.parts {
		if p := &l.parts[i]; p.class == c && p.isFree() {
			free = append(free, p)
		}
	}
	if c == heavy {
		slices.SortFunc(free, func(a, b *part) int { return cmp.Compare(b.size, a.size) })
	}
	for _, p := range free {
		for _, h := range p.to {
			if p.HasReplica(h.id) && !l.in.Arrived[Replica{p.id(), h.id}] {
				s.held[h] = append(s.held[h], p)
			}
		}
	}
	for _, h := range open {
		s.mean += h.load[c]
	}
	s.mean /= int64(len(open))
	s.slack = s.mean / 100 * tolerance
	slices.SortFunc(s.open, s.lighter)
	return s
}

func (s *scale) lighter(a, b *host) int {
	return cmp.Or(cmp.Compare(a.load[s.class], b.load[s.class]), cmp.Compare(a.replicas, b.replicas), cmp.Compare(a.id, b.id))
}

// relieve takes replicas from disks that are too full, whatever that does to the balance.
func (s *scale) relieve() {
	for _, from := range slices.Clone(s.open) {
		if from.disk == nil || from.disk.Total <= 0 {
			continue
		}
		for _, p := range s.held[from] {
			if from.used-from.freed > from.disk.share(s.in.Settings.MoveFill+relieveAbove) {
				s.shift(p, from, func(*host) bool { return true })
			}
		}
	}
}

// pass goes once over what the heavier brokers hold, and reports whether anything has moved. Each move lowers the sum of the
// squared loads. With stride, a broker that is to lose a third gives every third replica, and not its largest ones: those
// are the busy topics, and would all end on the new brokers.
func (s *scale) pass(stride bool) (moved bool) {
	heaviest := slices.Clone(s.open)
	slices.Reverse(heaviest)
	for _, from := range heaviest {
		load := &from.load[s.class]
		began, seen := *load, int64(0)
		for _, p := range s.held[from] {
			w := p.weight()
			if seen += w; *load <= s.mean {
				break
			}
			if stride && float64(began-*load+w/2) > float64(seen)*float64(began-s.mean)/float64(began) {
				continue
			}
			wants := func(to *host) bool {
				has := to.load[s.class]
				uneven := *load > s.mean+s.slack || has < s.mean-s.slack
				gap := *load - has
				return uneven && w < gap-gap/10 && (!stride || has+w <= s.mean+s.slack)
			}
			moved = s.shift(p, from, wants) || moved
		}
	}
	return moved
}

// shift moves a replica to the lightest broker that can take it. Once one is too heavy for wants, so are the rest.
func (s *scale) shift(p *part, from *host, wants func(*host) bool) bool {
	n := slices.Index(p.to, from)
	if n < 0 {
		return false
	}
	alone := !p.sharesRack(from, n)
	for _, to := range s.open {
		if !wants(to) {
			return false
		}
		if alone && p.sharesRack(to, n) || slices.Contains(p.to, to) || p.HasReplica(to.id) || !to.fits(p.size, s.in.Settings.MoveFill) {
			continue
		}
		s.exchange(p, n, to, meta.MoveBalance)
		s.resort()
		return true
	}
	return false
}

// resort is an insertion sort: only two brokers are out of place.
func (s *scale) resort() {
	for i := 1; i < len(s.open); i++ {
		for k := i; k > 0 && s.open[k].load[s.class] < s.open[k-1].load[s.class]; k-- {
			s.open[k], s.open[k-1] = s.open[k-1], s.open[k]
		}
	}
}

// mayLead reports whether a replica can be the leader once it has the partition.
func (p *part) mayLead(h *host) bool {
	return (p.InSync(h.id) || !p.HasReplica(h.id)) && (h.disk == nil || !h.disk.Full)
}

// evenLeaders changes the order of replicas, and reports whether it has.
func (l *layout) evenLeaders() (changed bool) {
	for i := range l.parts {
		p := &l.parts[i]
		if p.class == deleted {
			continue
		}
		first, least := p.to[0], 0
		for n, h := range p.to {
			if h.leaders[p.class] < min(p.to[least].leaders[p.class], first.leaders[p.class]-1) && p.mayLead(h) {
				least = n
			}
		}
		if least == 0 || !p.isFree() {
			continue
		}
		first.leaders[p.class]--
		p.to[least].leaders[p.class]++
		p.to[0], p.to[least] = p.to[least], first
		p.cause, changed = meta.MoveBalance, true
	}
	return changed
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
