package planner

import (
	"slices"

	"holdfast/internal/cluster/meta"
)

// In a large cluster a new broker can take replicas only from its partners, or it would share partitions with everybody. Those get
// others from theirs in turn. That copies more than giving from all brokers at once would.

const (
	// triesInTurn is how many of its offers a broker looks at for one move.
	triesInTurn = 128
	// stepsInSlack says how much smaller than the tolerance a difference between partners is that still moves a replica.
	stepsInSlack = 8
)

// beyond is by how much a broker is too far from being a partner of the others, one of them apart.
func (h *host) beyond(others []*host, apart *host) (places int) {
	for _, o := range others {
		if o != nil && o != apart {
			places = max(places, h.place.Beyond(o.place))
		}
	}
	return places
}

// isMostlyAmongPartners is false for a cluster that is small, or whose partitions were placed without regard to partners.
func (l *layout) isMostlyAmongPartners() bool {
	if !l.ring.HasStrangers() {
		return false
	}
	const loose = 5 // brokers that come and go shift the places of others
	among := 0
	for i := range l.parts {
		if to := l.parts[i].to; !slices.ContainsFunc(to, func(h *host) bool { return h.beyond(to, h) > loose }) {
			among++
		}
	}
	return among > len(l.parts)/2
}

// diffuse lets the brokers take turns to give one replica to a lighter partner, until all are within the tolerance or none can.
func (s *scale) diffuse() {
	turns, partners := map[*host]int{}, map[*host][]*host{}
	for _, h := range s.open {
		partners[h] = slices.DeleteFunc(slices.Clone(s.open), func(other *host) bool { return h.place.Beyond(other.place) > 0 })
	}
	isUneven := func(h *host) bool { return max(h.load[s.class]-s.mean, s.mean-h.load[s.class]) > s.slack }
	for moved := true; moved && slices.ContainsFunc(s.open, isUneven); {
		moved = false
		for _, from := range s.open {
			tries, gave := s.giveOne(from, partners[from], turns[from])
			turns[from], moved = turns[from]+tries, moved || gave
		}
	}
	slices.SortFunc(s.open, func(a, b *host) int { return a.compare(b, s.class) })
}

// giveOne goes on among a broker's offers at a turn. It jumps about: they are sorted by size, and the largest are the busy topics.
func (s *scale) giveOne(from *host, partners []*host, turn int) (tries int, gave bool) {
	slices.SortFunc(partners, func(a, b *host) int { return a.compare(b, s.class) })
	gapTo := func(to *host) int64 { return from.load[s.class] - to.load[s.class] }
	lighter := partners[:slices.IndexFunc(partners, func(to *host) bool { return gapTo(to) <= s.slack/stepsInSlack })]
	offers := s.offers[from]
	for ; len(lighter) > 0 && tries < min(triesInTurn, len(offers)); tries++ {
		o := offers[(turn+tries)*jump%len(offers)]
		n := slices.Index(o.of.to, from)
		if n < 0 || o.tied && s.acrossRacks {
			continue
		}
		suits := func(to *host) bool {
			return o.weight < gapTo(to)-gapTo(to)/10 && to.beyond(o.of.to, from) == 0 && s.mayReplace(o.of, from, to)
		}
		if i := slices.IndexFunc(lighter, suits); i >= 0 {
			s.exchange(o.of, n, lighter[i], meta.MoveBalance)
			return tries + 1, true
		}
	}
	return tries, false
}
