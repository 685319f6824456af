package reassignment

import (
	"slices"

	"holdfast/internal/cluster/meta"
)

// In a large cluster, a new broker may take replicas only from its partners (nearby brokers on the placement ring),
// or it would share partitions with every broker. The partners in turn take replicas from their own partners. This
// diffusion copies more data than moving replicas directly from all brokers would.

const (
	// maxTriesPerMove is how many of a broker's replicas are examined to find one to move.
	maxTriesPerMove = 128
	// slackDivisor sets the smallest load difference between partner brokers that still causes a move: the balance
	// tolerance divided by this number.
	slackDivisor = 8
)

// excessDistance returns by how many positions on the placement ring this broker is too far from the farthest of
// `others` to be its partner, or 0 if it is a partner of all. The broker `apart` is ignored.
func (h *host) excessDistance(others []*host, apart *host) (places int) {
	for _, o := range others {
		if o != nil && o != apart {
			places = max(places, h.place.ExcessDistance(o.place))
		}
	}
	return places
}

// isMostlyAmongPartners reports whether most partitions have their replicas on brokers that are close together on
// the placement ring. It is false for a small cluster, and for one whose partitions were placed without regard to
// the ring.
func (l *layout) isMostlyAmongPartners() bool {
	if !l.ring.LimitsPlacement() {
		return false
	}
	const loose = 5 // Allow some slack, because brokers that join or leave shift the ring positions of the others.
	among := 0
	for i := range l.parts {
		if to := l.parts[i].to; !slices.ContainsFunc(to, func(h *host) bool { return h.excessDistance(to, h) > loose }) {
			among++
		}
	}
	return among > len(l.parts)/2
}

// diffuse lets the brokers take turns moving one replica to a less loaded partner on the placement ring. It stops
// when all brokers are within the tolerance or no move is possible.
func (s *balancer) diffuse() {
	turns, partners := map[*host]int{}, map[*host][]*host{}
	for _, h := range s.open {
		partners[h] = slices.DeleteFunc(slices.Clone(s.open), func(other *host) bool { return h.place.ExcessDistance(other.place) > 0 })
	}
	isUneven := func(h *host) bool { return max(h.load[s.class]-s.mean, s.mean-h.load[s.class]) > s.slack }
	for moved := true; moved && slices.ContainsFunc(s.open, isUneven); {
		moved = false
		for _, from := range s.open {
			tries, gave := s.moveOne(from, partners[from], turns[from])
			turns[from], moved = turns[from]+tries, moved || gave
		}
	}
	slices.SortFunc(s.open, func(a, b *host) int { return a.compare(b, s.class) })
}

// moveOne tries to move one replica from the broker `from` to a less loaded partner, continuing the search at
// position `turn`. It visits the replicas in scattered order, because they are sorted by size and the largest
// belong to the busy topics.
func (s *balancer) moveOne(from *host, partners []*host, turn int) (tries int, gave bool) {
	slices.SortFunc(partners, func(a, b *host) int { return a.compare(b, s.class) })
	gapTo := func(to *host) int64 { return from.load[s.class] - to.load[s.class] }
	lighter := partners[:slices.IndexFunc(partners, func(to *host) bool { return gapTo(to) <= s.slack/slackDivisor })]
	offers := s.movable[from]
	for ; len(lighter) > 0 && tries < min(maxTriesPerMove, len(offers)); tries++ {
		o := offers[(turn+tries)*scatterPrime%len(offers)]
		n := slices.Index(o.of.to, from)
		if n < 0 || o.rackBound && s.acrossRacks {
			continue
		}
		suits := func(to *host) bool {
			weight := (from.weigh(s.class, o.weight) + to.weigh(s.class, o.weight)) / 2
			return weight < gapTo(to)-gapTo(to)/10 && to.excessDistance(o.of.to, from) == 0 && s.mayReplace(o.of, from, to) &&
				s.keepsTopicEven(o.of, from, to)
		}
		if i := slices.IndexFunc(lighter, suits); i >= 0 {
			s.replaceReplica(o.of, n, lighter[i], meta.ReassignBalance)
			return tries + 1, true
		}
	}
	return tries, false
}
