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
		if !isLive && holds || h.standing == open && (h.silent || h.demoted || len(h.unreached) > 0) {
			return h.id
		}
	}
	return kafka.NoBroker
}

// balance evens out all brokers, and those of each rack: with a replica in every rack, racks of different sizes have different
// means. There the racks come first, or a broker would give up more than its share and get it back from the next one.
func (l *layout) balance() {
	open := slices.DeleteFunc(slices.Clone(l.hosts), func(h *host) bool { return h.standing != open })
	if len(open) < 2 {
		return
	}
	racks := byRack(open)
	l.diffuses = l.isMostlyAmongPartners()
	for c := range deleted {
		offers := l.offers(c, len(racks))
		if c == heavy {
			newScale(l, c, open, offers).relieve()
		}
		evenRacks := func() {
			for _, rack := range racks {
				newScale(l, c, rack, offers).even()
			}
		}
		if isMostlyTied(offers) {
			evenRacks()
		}
		all := newScale(l, c, open, offers)
		all.acrossRacks = true
		all.even()
		evenRacks()
		l.evenLeaders(c, open)
	}
	l.electPreferred()
}

// byRack sorts brokers into their racks; nil if there is only one.
func byRack(hosts []*host) (racks [][]*host) {
	for _, h := range hosts {
		if at := slices.IndexFunc(racks, func(rack []*host) bool { return rack[0].rack == h.rack }); at >= 0 {
			racks[at] = append(racks[at], h)
		} else {
			racks = append(racks, []*host{h})
		}
	}
	if len(racks) < 2 {
		return nil
	}
	return racks
}

func isMostlyTied(offers map[*host][]offer) bool {
	var all, tied int64
	for _, list := range offers {
		for _, o := range list {
			if all += o.weight; o.tied {
				tied += o.weight
			}
		}
	}
	return tied > all/2
}

// offer is a replica that a balance may move.
type offer struct {
	weight int64
	of     *part
	tied   bool // to its rack: the partition has one replica in each
}

// offers lists those of each broker, the largest first.
func (l *layout) offers(c class, racks int) map[*host][]offer {
	var free []offer
	for i := range l.parts {
		if p := &l.parts[i]; p.class == c && p.isFree() {
			free = append(free, offer{p.weight(), p, len(p.to) == racks && racksOf(p.to) == racks})
		}
	}
	slices.SortFunc(free, func(a, b offer) int { return cmp.Compare(b.weight, a.weight) })
	offers := map[*host][]offer{}
	for _, o := range free {
		for _, h := range o.of.to {
			if l.mayGive(o.of, h) {
				offers[h] = append(offers[h], o)
			}
		}
	}
	return offers
}

// mayGive reports whether a broker had its replica before the balance.
func (l *layout) mayGive(p *part, h *host) bool {
	return (p.cause == meta.NoMove || p.HasReplica(h.id)) && (len(l.in.Arrived) == 0 || !l.in.Arrived[Replica{p.id(), h.id}])
}

// scale balances one class of partitions among some brokers.
type scale struct {
	*layout
	class       class
	open        []*host // the lightest first
	offers      map[*host][]offer
	mean, slack int64
	acrossRacks bool // it leaves tied replicas to the scales of their racks
}

func newScale(l *layout, c class, open []*host, offers map[*host][]offer) *scale {
	s := &scale{layout: l, class: c, open: slices.Clone(open), offers: offers}
	for _, h := range open {
		s.mean += h.load[c]
	}
	s.mean /= int64(len(open))
	s.slack = s.mean / 100 * tolerance
	slices.SortFunc(s.open, func(a, b *host) int { return a.compare(b, c) })
	return s
}

// manner is how freely a pass gives replicas away.
type manner uint8

const (
	// striding: a broker that is to lose a third gives every third replica, and not its largest ones. Those are the busy
	// topics, and would all end on the new brokers.
	striding manner = iota
	// filling: nobody gets more than its share, because it could not give that away again.
	filling
	levelling
)

func (s *scale) even() {
	if s.diffuses {
		s.diffuse()
	}
	s.pass(striding)
	for s.pass(filling) {
	}
	for s.pass(levelling) {
	}
}

// pass goes once over what the heavier brokers offer, and reports whether anything has moved. Each move lowers the sum of the
// squared loads.
func (s *scale) pass(how manner) (moved bool) {
	heaviest := slices.Clone(s.open)
	slices.Reverse(heaviest)
	for _, from := range heaviest {
		load, stride := &from.load[s.class], s.strideOf(from)
		for _, o := range s.offers[from] {
			if *load <= s.mean {
				break
			}
			if o.tied && s.acrossRacks || how == striding && !stride.isDue(o.weight, *load) {
				continue
			}
			wants := func(to *host) bool { return s.helps(o.weight, *load, to.load[s.class], how) }
			moved = wants(s.open[0]) && s.shift(o.of, from, wants) || moved
		}
	}
	return moved
}

// stride is a broker's way through its offers.
type stride struct {
	aim   float64 // the load that it should have by now
	share float64 // of each offer that it is to lose
	// phase differs among brokers. Otherwise they would all give the same partitions, and share none with the new brokers,
	// so that no leadership could pass between them.
	phase float64
}

func (s *scale) strideOf(h *host) stride {
	offered := int64(1)
	for _, o := range s.offers[h] {
		if !o.tied || !s.acrossRacks {
			offered += o.weight
		}
	}
	load := float64(h.load[s.class])
	return stride{aim: load, share: (load - float64(s.mean)) / float64(offered), phase: float64(1+h.id%3*2) / 6}
}

// isDue passes an offer, and reports whether to give it.
func (s *stride) isDue(weight, load int64) bool {
	s.aim -= s.share * float64(weight)
	return float64(load)-s.aim >= s.phase*float64(weight)
}

// helps reports whether a weight should go from a broker with one load to a broker with another.
func (s *scale) helps(weight, from, to int64, how manner) bool {
	gap := from - to
	uneven := gap > s.slack && (from > s.mean+s.slack || to < s.mean-s.slack)
	fills := to+weight/2 <= s.mean && to+weight <= s.mean+s.slack
	return uneven && weight < gap-gap/10 && (fills || how == levelling)
}

// shift moves a replica to the lightest broker that can take it. Once one is too heavy for wants, so are the rest.
func (s *scale) shift(p *part, from *host, wants func(*host) bool) bool {
	n := slices.Index(p.to, from)
	if n < 0 {
		return false
	}
	barred := -1
	for _, to := range s.open {
		if to.rack == barred {
			continue
		}
		if !wants(to) {
			return false
		}
		if !s.mayReplace(p, from, to) {
			if crowds(p, from, to) {
				barred = to.rack
			}
			continue
		}
		s.exchange(p, n, to, meta.MoveBalance)
		s.resort()
		return true
	}
	return false
}

func (s *scale) mayReplace(p *part, from, to *host) bool {
	return !crowds(p, from, to) && !slices.Contains(p.to, to) && !p.HasReplica(to.id) && to.fits(p.size, s.in.Settings.MoveFill)
}

// crowds reports whether more replicas would share a rack after a move.
func crowds(p *part, from, to *host) bool {
	return to.rack != from.rack && neighbours(p.to, to) > neighbours(p.to, from)
}

// resort is an insertion sort: only two brokers are out of place.
func (s *scale) resort() {
	for i := 1; i < len(s.open); i++ {
		for k := i; k > 0 && s.open[k].load[s.class] < s.open[k-1].load[s.class]; k-- {
			s.open[k], s.open[k-1] = s.open[k-1], s.open[k]
		}
	}
}
