package reassignment

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// tolerancePercent is how far, in percent, a broker's load may differ from the mean and still count as
	// balanced.
	tolerancePercent = 5
	// startPercent is how far some broker's bytes must be from the mean for a balance to start moving replicas for
	// their bytes. See startLevels for the reason.
	startPercent = 8
	// relieveAbove is how many percentage points above move.disk.max.percent a disk must be before a balance moves
	// replicas off it regardless of load.
	relieveAbove = 5
)

// blockingBroker returns a broker that a balance has to wait for, or NoBroker. Such a broker is down and has
// replicas, has sent no disk report, is demoted, or has a broken link.
func (l *layout) blockingBroker() kafka.BrokerID {
	for _, h := range l.hosts {
		isLive, holds := l.in.Image.Broker(h.id).IsLive(), l.in.Image.LoadOf(h.id).Replicas > 0
		if !isLive && holds || h.state == hostOpen && (h.noReport || h.demoted || len(h.unreached) > 0) {
			return h.id
		}
	}
	return kafka.NoBroker
}

// balance plans the moves that even out the cluster. With traffic figures, a search places the heavy partitions. All
// other partitions are spread by topic, and then evened out by bytes or by count.
func (l *layout) balance() {
	open := l.openHosts()
	if len(open) < 2 {
		return
	}
	racks := byRack(open)
	l.diffuses = l.isMostlyAmongPartners()
	l.relieve(open, l.in.Settings.MoveFill+relieveAbove)
	l.preferLeaderRacks()
	counted := []class{heavy, light, internal}
	if l.knowsTraffic {
		l.evenLoad(open)
		counted = counted[1:]
	}
	l.setShares(open, racks)
	for _, t := range l.topics {
		l.spreadTopic(t, open)
	}
	for _, c := range counted {
		l.evenReplicas(c, open, racks)
	}
	for _, t := range l.topics {
		l.evenTopicLeaders(t, open)
	}
	for _, c := range counted {
		l.evenLeaders(c, open)
	}
	l.electPreferred()
}

// evenReplicas evens out the load of one class across all brokers and within each rack. If most partitions have one
// replica in every rack, racks of different sizes have different means. In that case the racks are balanced first,
// because a broker would otherwise give up too much and then get replicas back from another broker.
func (l *layout) evenReplicas(c class, open []*host, racks [][]*host) {
	needsWork := func(h *host) bool {
		return h.incoming > 0 || max(h.load[c]-h.fair[c], h.fair[c]-h.load[c]) > h.fair[c]/100*startPercent
	}
	if c == heavy && len(l.in.Arrived) == 0 && !slices.ContainsFunc(open, needsWork) {
		return
	}
	offers := l.movableReplicas(c, len(racks))
	evenRacks := func() {
		for _, rack := range racks {
			newBalancer(l, c, rack, offers).equalize()
		}
	}
	if isMostlyRackBound(offers) {
		evenRacks()
	}
	all := newBalancer(l, c, open, offers)
	all.acrossRacks = true
	all.equalize()
	evenRacks()
}

// sizeOf returns how many average brokers the given brokers amount to in class `c`.
func sizeOf(hosts []*host, c class) (size float64) {
	if c != heavy {
		return float64(len(hosts))
	}
	for _, h := range hosts {
		size += 1 / h.scale
	}
	return size
}

// meanLoad returns the load that each of the brokers would have if class `c` were even among them.
func meanLoad(hosts []*host, c class) int64 {
	var sum float64
	for _, h := range hosts {
		sum += float64(h.load[c]) * sizeOf([]*host{h}, c)
	}
	return int64(sum / sizeOf(hosts, c))
}

// byRack groups brokers by rack. It returns nil if there is only one rack.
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

func isMostlyRackBound(offers map[*host][]movableReplica) bool {
	var all, tied int64
	for _, list := range offers {
		for _, o := range list {
			if all += o.weight; o.rackBound {
				tied += o.weight
			}
		}
	}
	return tied > all/2
}

// movableReplica is a replica that a balance may move to another broker.
type movableReplica struct {
	weight int64
	of     *plannedPartition
	// rackBound is true if the partition has exactly one replica in every rack, so that the replica must stay in
	// its rack.
	rackBound bool
}

// movableReplicas returns, for each broker, the replicas of class `c` that a balance may move, the largest first.
func (l *layout) movableReplicas(c class, racks int) map[*host][]movableReplica {
	largestFirst := l.sortedByPrice(1, func(p *plannedPartition) (float64, bool) {
		return 1 / float64(p.weight()), p.class == c && p.isMovable()
	})
	if len(largestFirst) == 0 {
		return nil
	}
	lists, offers := make([][]movableReplica, len(l.hosts)), map[*host][]movableReplica{}
	for i, h := range l.hosts {
		lists[i] = make([]movableReplica, 0, h.replicas)
	}
	for _, p := range largestFirst {
		o := movableReplica{p.weight(), p, len(p.to) == racks && racksOf(p.to) == racks}
		for _, h := range p.to {
			if l.mayMoveFrom(p, h) {
				lists[h.index] = append(lists[h.index], o)
			}
		}
	}
	for i, h := range l.hosts {
		offers[h] = lists[i]
	}
	return offers
}

// mayMoveFrom reports whether the broker already had its replica of `p` before the balance began. Only such
// replicas may move, so that no replica moves twice.
func (l *layout) mayMoveFrom(p *plannedPartition, h *host) bool {
	return (p.cause == meta.NotPlanned || p.HasReplica(h.id)) && !l.hasArrived(p, h)
}

func (l *layout) hasArrived(p *plannedPartition, h *host) bool {
	return len(l.in.Arrived) > 0 && l.in.Arrived[Replica{p.id(), h.id}]
}

// balancer evens out the load of one class of partitions among a set of brokers.
type balancer struct {
	*layout
	class       class
	open        []*host // open holds the brokers to balance, the least loaded first.
	movable     map[*host][]movableReplica
	mean, slack int64
	// acrossRacks is true for the cluster-wide balancer, which leaves rack-bound replicas to the per-rack
	// balancers.
	acrossRacks bool
	// leastScale is the scale of the largest disk, on which a replica weighs least.
	leastScale float64
}

func newBalancer(l *layout, c class, open []*host, offers map[*host][]movableReplica) *balancer {
	s := &balancer{layout: l, class: c, open: slices.Clone(open), movable: offers, mean: meanLoad(open, c)}
	s.leastScale = slices.MinFunc(open, func(a, b *host) int { return cmp.Compare(a.scale, b.scale) }).scale
	s.slack = s.mean / 100 * tolerancePercent
	slices.SortFunc(s.open, func(a, b *host) int { return a.compare(b, c) })
	return s
}

// passMode selects how freely a balancing pass moves replicas.
type passMode uint8

const (
	// passStride picks replicas evenly across all sizes: a broker that must shed a third of its load gives up every
	// third replica. Picking the largest replicas instead would put all busy topics on the new brokers.
	passStride passMode = iota
	// passFill does not let a receiving broker exceed its fair share, because the broker could not pass the replica
	// on in the same balance.
	passFill
	passLevel
)

func (s *balancer) equalize() {
	if s.diffuses {
		s.diffuse()
	}
	s.pass(passStride)
	for s.pass(passFill) {
	}
	for s.pass(passLevel) {
	}
}

// pass goes once over the movable replicas of the brokers above the mean load, and reports whether it moved any.
// Each move lowers the sum of the squared loads.
func (s *balancer) pass(how passMode) (moved bool) {
	heaviest := slices.Clone(s.open)
	slices.Reverse(heaviest)
	for _, from := range heaviest {
		load, stride := &from.load[s.class], s.strideOf(from)
		for _, o := range s.movable[from] {
			if *load <= s.mean {
				break
			}
			if o.rackBound && s.acrossRacks || how == passStride && !stride.isDue(from.weigh(s.class, o.weight), *load) {
				continue
			}
			wants := func(to *host, scale float64) bool { return s.helps(o.weight, from, to.load[s.class], scale, how) }
			moved = wants(s.open[0], s.leastScale) && s.shift(o.of, from, wants) || moved
		}
	}
	return moved
}

// stride tracks a pass over one broker's movable replicas, and selects an evenly spaced subset to move.
type stride struct {
	aim   float64 // aim is the load that the broker should have at this point of the pass.
	share float64 // share is the fraction of its movable load that the broker must shed.
	// phase shifts the selection, and differs between brokers. Otherwise all brokers would give up the same
	// partitions and have none in common with the new brokers, so that no leadership could move between old and new
	// brokers.
	phase float64
}

func (s *balancer) strideOf(h *host) stride {
	offered := int64(1)
	for _, o := range s.movable[h] {
		if !o.rackBound || !s.acrossRacks {
			offered += h.weigh(s.class, o.weight)
		}
	}
	load := float64(h.load[s.class])
	return stride{aim: load, share: (load - float64(s.mean)) / float64(offered), phase: float64(1+h.id%3*2) / 6}
}

// isDue advances the stride past a replica of the given weight, and reports whether that replica should move.
func (s *stride) isDue(weight, load int64) bool {
	s.aim -= s.share * float64(weight)
	return float64(load)-s.aim >= s.phase*float64(weight)
}

// helps reports whether moving a replica of the given weight from the broker `giver` to a broker with the load
// `to` and the given scale improves the balance enough.
func (s *balancer) helps(weight int64, giver *host, to int64, scale float64, how passMode) bool {
	from, given := giver.load[s.class], giver.weigh(s.class, weight)
	if s.class == heavy {
		weight = int64(float64(weight) * scale)
	}
	gap := from - to
	uneven := gap > s.slack && (from > s.mean+s.slack || to < s.mean-s.slack)
	fills := to+weight/2 <= s.mean && to+weight <= s.mean+s.slack
	return uneven && (given+weight)/2 < gap-gap/10 && (fills || how == passLevel)
}

// shift moves a replica to the least loaded broker that can take it, and reports whether it found one. The search
// ends at the first broker that `wants` would reject even with the largest disk, because the remaining brokers have
// even more load.
func (s *balancer) shift(p *plannedPartition, from *host, wants func(to *host, scale float64) bool) bool {
	n := slices.Index(p.to, from)
	if n < 0 {
		return false
	}
	barred := -1
	for _, to := range s.open {
		if to.rack == barred {
			continue
		}
		if !wants(to, s.leastScale) {
			return false
		}
		if !s.mayReplace(p, from, to) || !wants(to, to.scale) || !s.relieves && !s.keepsTopicEven(p, from, to) {
			if worsensRackSpread(p, from, to) {
				barred = to.rack
			}
			continue
		}
		s.replaceReplica(p, n, to, meta.ReassignBalance)
		s.resort()
		return true
	}
	return false
}

// mayReplace reports whether a balance may copy the partition to the broker `to`, in place of `from`.
func (l *layout) mayReplace(p *plannedPartition, from, to *host) bool {
	if worsensRackSpread(p, from, to) || slices.Contains(p.to, to) || p.HasReplica(to.id) || !to.fits(p.size, l.in.Settings.MoveFill) {
		return false
	}
	returns := p.movedLately && l.left[departure{Replica{p.id(), to.id}, false}]
	return (l.relieves || p.keepsLeaderRack(from, to)) && !p.tooLarge && !returns
}

// worsensRackSpread reports whether moving the replica from `from` to `to` could make more replicas of the
// partition share a rack.
func worsensRackSpread(p *plannedPartition, from, to *host) bool {
	return to.rack != from.rack && rackCost(p.to, to) > rackCost(p.to, from)
}

// resort restores the order of the brokers by load after a move. It uses insertion sort, because only two brokers
// are out of place.
func (s *balancer) resort() {
	for i := 1; i < len(s.open); i++ {
		for k := i; k > 0 && s.open[k].load[s.class] < s.open[k-1].load[s.class]; k-- {
			s.open[k], s.open[k-1] = s.open[k-1], s.open[k]
		}
	}
}
