package reassignment

import (
	"slices"

	"holdfast/internal/cluster/meta"
)

// Without traffic figures, any topic may be the busy one. A balance therefore gives every broker its share of each
// topic, as long as the brokers' bytes stay close to the mean.

// topicLayout is the planner's working copy of a topic.
type topicLayout struct {
	parts       []plannedPartition
	first       int  // first is the index of the first partition in layout.parts.
	hasUnstable bool // hasUnstable is true if some partition is not stable.
	leaderRacks []string
	// counts is indexed by host.index. It is nil for a topic with few partitions, which is counted on demand, so that
	// memory does not grow with topics times brokers.
	counts []topicCount
}

// topicCount says how many of a topic's replicas and preferred leaderships one broker has.
type topicCount struct{ replicas, leaders int32 }

// brokersPerCountedPartition decides which topics keep counts: those with a partition for this many brokers.
const brokersPerCountedPartition = 8

func (t *topicLayout) keepCounts(brokers int) {
	if len(t.parts)*brokersPerCountedPartition < brokers {
		return
	}
	t.counts = make([]topicCount, brokers+1) // The last entry is for unknown brokers.
	for i := range t.parts {
		for n, h := range t.parts[i].to {
			t.count(h, 1, true, n == 0)
		}
	}
}

func (t *topicLayout) count(h *host, sign int32, replica, leader bool) {
	if t.counts != nil && replica {
		t.counts[h.index].replicas += sign
	}
	if t.counts != nil && leader {
		t.counts[h.index].leaders += sign
	}
}

func (t *topicLayout) on(h *host) (c topicCount) {
	if t.counts != nil {
		return t.counts[h.index]
	}
	for i := range t.parts {
		if n := slices.Index(t.parts[i].to, h); n == 0 {
			c.replicas, c.leaders = c.replicas+1, c.leaders+1
		} else if n > 0 {
			c.replicas++
		}
	}
	return c
}

// standingOf compares the broker's number of the topic's replicas with its share, which follows the size of its
// disk. `spare` is how many it has above the least that counts as even, and `room` how many it lacks to the most.
func (l *layout) standingOf(t *topicLayout, h *host) (spare, room int32) {
	if h.topicShare.of != t {
		h.topicShare = l.shareOf(t, h)
	}
	has := t.on(h).replicas
	return has - h.topicShare.least, h.topicShare.most - has
}

// topicShare is the range of one topic's replicas that counts as even on a broker. Each broker caches the latest.
type topicShare struct {
	of          *topicLayout
	least, most int32
}

func (l *layout) shareOf(t *topicLayout, h *host) topicShare {
	share := float64(len(t.parts)*len(t.parts[0].to)) * h.partOfAll
	if len(t.parts[0].to) == l.rackCount {
		share = float64(len(t.parts)) * h.partOfRack
	}
	const rounding = 0.02 // Disks of nearly the same size get the same share.
	margin := int32(share * tolerancePercent / 100)
	return topicShare{t, int32(share+rounding) - margin, int32(share+1-rounding) + margin}
}

// topicGain returns a positive number if moving a replica makes its topic more even, and a negative number if it
// makes the topic less even.
func (l *layout) topicGain(p *plannedPartition, from, to *host) (gain int) {
	switch spare, room := l.standingOf(p.ofTopic, from); {
	case room < 0:
		gain++
	case spare <= 0:
		gain--
	}
	switch spare, room := l.standingOf(p.ofTopic, to); {
	case spare < 0:
		gain++
	case room <= 0:
		gain--
	}
	return gain
}

// isFarOff reports whether the broker would be so far from its fair load in the partition's class that evening out the
// load matters more than evening out the topic. `replicas` (-1, 0 or 1) are added first, and `side` is 1 to test for
// too much load and -1 for too little.
func (h *host) isFarOff(p *plannedPartition, replicas, side int64) bool {
	weight, fair := h.weigh(p.class, p.weight()), h.fair[p.class]
	return side*(h.load[p.class]+replicas*weight-fair) > max(weight, fair*2*tolerancePercent/100, h.grain[p.class])
}

// keepsTopicEven reports whether a move for the brokers' load may be made as far as its topic is concerned. The rule
// mirrors that of spreadReplica, so that the two never undo each other.
func (l *layout) keepsTopicEven(p *plannedPartition, from, to *host) bool {
	return len(p.ofTopic.parts) == 1 || l.topicGain(p, from, to) >= 0 || from.isFarOff(p, 0, 1) || to.isFarOff(p, 0, -1)
}

// setShares sets each broker's part of all disks and of its rack's disks, and its fair load in each class.
func (l *layout) setShares(open []*host, racks [][]*host) {
	l.rackCount = len(racks)
	var all, bound [classes]int64
	var largest int64
	for i := range l.parts {
		p := &l.parts[i]
		if p.class == heavy {
			largest = max(largest, p.size)
		}
		if all[p.class] += p.weight(); len(p.to) == len(racks) {
			bound[p.class] += p.weight()
		}
	}
	for c := range deleted {
		groups := [][]*host{open}
		if bound[c] > all[c]/2 {
			groups = racks
		}
		for _, group := range groups {
			mean := meanLoad(group, c)
			for _, h := range group {
				h.fair[c] = mean
			}
		}
	}
	for _, h := range open {
		h.grain[heavy] = h.weigh(heavy, min(largest, int64(h.capacity()*actLevel*diskToleranceMax/100)))
		h.partOfAll = 1 / h.scale / sizeOf(open, heavy)
	}
	for _, rack := range racks {
		for _, h := range rack {
			h.partOfRack = 1 / h.scale / sizeOf(rack, heavy)
		}
	}
}

// isSearched reports whether the search places the partition by its traffic, so that counts must not move it.
func (l *layout) isSearched(p *plannedPartition) bool { return l.knowsTraffic && p.class == heavy }

// spreadTopic moves replicas of the topic from brokers that have more than their share to brokers that have less. A
// pass moves at most one replica of each partition, so that old and new brokers have partitions in common and can
// hand over leaderships.
func (l *layout) spreadTopic(t *topicLayout, open []*host) {
	for moved := len(t.parts) > 1; moved; {
		moved = false
		var short []*host
		hasEnough := func(h *host) bool { spare, _ := l.standingOf(t, h); return spare >= 0 }
		if t.counts != nil { // No broker is owed a replica of a smaller topic.
			short = slices.DeleteFunc(slices.Clone(open), hasEnough)
		}
		for i := range t.parts {
			p := &t.parts[i]
			if p.class == deleted || l.isSearched(p) {
				continue
			}
			to := l.spreadReplica(p, short, false)
			if to == nil {
				to = l.spreadReplica(p, open, true)
			} else if hasEnough(to) {
				short = slices.DeleteFunc(short, func(h *host) bool { return h == to })
			}
			moved = moved || to != nil
		}
	}
}

// spreadReplica makes the move that evens out the partition's topic most, and returns the receiver or nil. With
// `onlyExcess`, a broker gives up a replica only if it has too many of the topic.
func (l *layout) spreadReplica(p *plannedPartition, receivers []*host, onlyExcess bool) *host {
	var best struct {
		n    int
		to   *host
		gain int32
		gap  int64
	}
	for n, from := range p.to {
		spare, room := l.standingOf(p.ofTopic, from)
		if spare <= 0 || onlyExcess && room >= 0 || len(receivers) == 0 || from.isFarOff(p, -1, -1) || !l.mayMoveFrom(p, from) ||
			!p.isMovable() {
			continue
		}
		for _, to := range receivers {
			has, fits := l.standingOf(p.ofTopic, to)
			gain, gap := spare-has, from.load[p.class]-to.load[p.class]
			if fits <= 0 || room >= 0 && has >= 0 || best.to != nil && (gain < best.gain || gain == best.gain && gap <= best.gap) {
				continue
			}
			if !to.isFarOff(p, 1, 1) && l.mayReplace(p, from, to) && (!l.diffuses || to.excessDistance(p.to, from) == 0) {
				best.n, best.to, best.gain, best.gap = n, to, gain, gap
			}
		}
	}
	if best.to != nil {
		l.replaceReplica(p, best.n, best.to, meta.ReassignBalance)
	}
	return best.to
}
