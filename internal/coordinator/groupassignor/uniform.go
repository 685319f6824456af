package groupassignor

import (
	"cmp"
	"container/heap"
	"encoding/binary"
	"slices"
)

// memberState is the working state of one member during a run of the uniform assignor.
type memberState struct {
	*Member
	order     int
	assigned  []Partition // assigned lists the member's partitions. Balancing takes partitions away from the end first.
	pool      *pool
	heapIndex int // the member's index in pool.members
}

// lessLoaded reports whether member a should get the next partition before member b. The member with fewer
// partitions comes first. On a tie, the member that had more owned and promised partitions comes first, which keeps
// the result close to the previous one.
func lessLoaded(a, b *memberState) bool {
	return cmp.Or(len(a.assigned)-len(b.assigned), len(b.Owned)+len(b.Promised)-len(a.Owned)-len(a.Promised), a.order-b.order) < 0
}

// pool is a heap of the members that have the same subscription, with the least loaded member first. Most groups
// have a single pool.
type pool struct{ members []*memberState }

// Len implements heap.Interface.
func (p *pool) Len() int { return len(p.members) }

// Less implements heap.Interface.
func (p *pool) Less(i, j int) bool { return lessLoaded(p.members[i], p.members[j]) }

// Swap implements heap.Interface.
func (p *pool) Swap(i, j int) {
	p.members[i], p.members[j] = p.members[j], p.members[i]
	p.members[i].heapIndex, p.members[j].heapIndex = i, j
}

// Push implements heap.Interface.
func (p *pool) Push(x any) {
	s := x.(*memberState)
	s.pool, s.heapIndex = p, len(p.members)
	p.members = append(p.members, s)
}

// Pop implements heap.Interface.
func (p *pool) Pop() any {
	last := p.members[len(p.members)-1]
	p.members = p.members[:len(p.members)-1]
	return last
}

// uniformRun holds the state of one run of the uniform assignor.
type uniformRun struct {
	topics       []Topic
	members      []*memberState
	pools        []*pool
	poolsByTopic [][]*pool // for each topic, the pools of members that subscribe to it
	// leastLoadedCache caches the result of leastLoaded for each topic until a partition moves. Every member needs
	// this lookup during balancing, although most members have no partition to give away.
	leastLoadedCache map[int32]*memberState
	previousOwner    [][]*memberState // each partition's owner before the run, by topic and partition
}

func assignUniform(g Group) [][]Partition {
	t := newUniformRun(g)
	t.assignUnowned()
	t.balance()
	for _, p := range t.pools {
		t.redistribute(p)
	}
	// Balance again: with several pools, redistribute may have given a partition to a member that can pass it on to
	// a less loaded subscriber.
	t.balance()
	result := make([][]Partition, len(t.members))
	for i, s := range t.members {
		result[i] = s.assigned
	}
	return result
}

// newUniformRun groups the members into pools by subscription, and starts each member with the owned partitions
// that the member may keep.
func newUniformRun(g Group) *uniformRun {
	t := &uniformRun{topics: g.Topics, poolsByTopic: make([][]*pool, len(g.Topics)), previousOwner: make([][]*memberState, len(g.Topics))}
	for i, topic := range g.Topics {
		t.previousOwner[i] = make([]*memberState, topic.Partitions)
	}
	pools := map[string]*pool{}
	var key []byte
	for i := range g.Members {
		s := &memberState{Member: &g.Members[i], order: i}
		t.members = append(t.members, s)
		t.keepOwned(s)
		key = key[:0]
		for _, topic := range s.Topics {
			key = binary.AppendUvarint(key, uint64(topic))
		}
		p := pools[string(key)]
		if p == nil {
			p = &pool{}
			pools[string(key)] = p
			t.pools = append(t.pools, p)
			for _, topic := range s.Topics {
				t.poolsByTopic[topic] = append(t.poolsByTopic[topic], p)
			}
		}
		heap.Push(p, s)
	}
	return t
}

func (t *uniformRun) keepOwned(s *memberState) {
	for _, p := range s.Owned {
		_, subscribed := slices.BinarySearch(s.Topics, p.Topic)
		if subscribed && p.Index >= 0 && int(p.Index) < len(t.previousOwner[p.Topic]) && t.previousOwner[p.Topic][p.Index] == nil {
			t.previousOwner[p.Topic][p.Index] = s
			s.assigned = append(s.assigned, p)
		}
	}
	// Sort by partition number first, so that an overloaded member gives up a part of each topic rather than one
	// whole topic.
	slices.SortFunc(s.assigned, func(a, b Partition) int { return int(cmp.Or(a.Index-b.Index, a.Topic-b.Topic)) })
}

// leastLoaded returns the subscriber of the topic that should get the topic's next partition.
func (t *uniformRun) leastLoaded(topic int32) *memberState {
	var best *memberState
	for _, p := range t.poolsByTopic[topic] {
		if best == nil || lessLoaded(p.members[0], best) {
			best = p.members[0]
		}
	}
	return best
}

func (s *memberState) take(p Partition) {
	s.assigned = append(s.assigned, p)
	heap.Fix(s.pool, s.heapIndex)
}

// assignUnowned assigns the partitions that no member owns, starting with the topics that have the fewest
// subscribers.
func (t *uniformRun) assignUnowned() {
	var order []int32
	subscribers := make([]int, len(t.topics))
	for topic, pools := range t.poolsByTopic {
		for _, p := range pools {
			subscribers[topic] += len(p.members)
		}
		if len(pools) > 0 {
			order = append(order, int32(topic))
		}
	}
	slices.SortStableFunc(order, func(a, b int32) int { return subscribers[a] - subscribers[b] })
	for _, topic := range order {
		for index, holder := range t.previousOwner[topic] {
			if holder == nil {
				t.leastLoaded(topic).take(Partition{Topic: topic, Index: int32(index)})
			}
		}
	}
}

// balance moves partitions until no partition can go to a subscriber that has two partitions fewer than the owner.
// The most loaded members give first, one partition each per round, so that no member loses a partition that it
// could have kept.
func (t *uniformRun) balance() {
	for moved := true; moved; {
		moved, t.leastLoadedCache = false, map[int32]*memberState{}
		givers := slices.Clone(t.members)
		slices.SortStableFunc(givers, func(a, b *memberState) int { return len(b.assigned) - len(a.assigned) })
		var level []*memberState // level holds the most loaded members among those that can still give a partition away.
		for len(level)+len(givers) > 0 {
			for len(givers) > 0 && (len(level) == 0 || len(givers[0].assigned) >= len(level[0].assigned)) {
				level, givers = append(level, givers[0]), givers[1:]
			}
			level = slices.DeleteFunc(level, func(s *memberState) bool { return !t.moveOne(s) })
			moved = moved || len(level) > 0
		}
	}
}

// rackChoices limits how many of a member's partitions are searched for one with a replica in the receiving
// member's rack.
const rackChoices = 64

// moveOne moves one partition from member s to a subscriber that has at least two partitions fewer. It reports
// whether a partition was moved.
func (t *uniformRun) moveOne(s *memberState) bool {
	var taker *memberState
	at := len(s.assigned) - 1
	for ; at >= 0; at-- {
		topic := s.assigned[at].Topic
		if t.leastLoadedCache[topic] == nil {
			t.leastLoadedCache[topic] = t.leastLoaded(topic)
		}
		if taker = t.leastLoadedCache[topic]; len(taker.assigned)+2 <= len(s.assigned) {
			break
		}
	}
	if at < 0 {
		return false
	}
	at = t.pickByRack(s, at, taker)
	p := s.assigned[at]
	s.assigned = slices.Delete(s.assigned, at, at+1)
	heap.Fix(s.pool, s.heapIndex)
	taker.take(p)
	clear(t.leastLoadedCache)
	return true
}

// pickByRack returns the index in s.assigned of the partition that s should give to `taker`. The result is `at`,
// unless another partition that `taker` may read gives better rack locality.
func (t *uniformRun) pickByRack(s *memberState, at int, taker *memberState) int {
	if taker.Rack == "" || t.isNewOwner(s, s.assigned[at]) {
		return at
	}
	gain := func(p Partition) int { return t.rackScore(taker, p) - t.rackScore(s, p) }
	best := at
	for i := at - 1; i >= max(0, at-rackChoices); i-- {
		p := s.assigned[i]
		if (s.pool == taker.pool || p.Topic == s.assigned[at].Topic) && gain(p) > gain(s.assigned[best]) {
			best = i
		}
	}
	return best
}

// isNewOwner reports whether member s did not own partition p before this run.
func (t *uniformRun) isNewOwner(s *memberState, p Partition) bool {
	return t.previousOwner[p.Topic][p.Index] != s
}

func (t *uniformRun) racks(p Partition) []string {
	if racks := t.topics[p.Topic].Racks; int(p.Index) < len(racks) {
		return racks[p.Index]
	}
	return nil
}

// rackScore returns 1 if partition p has a replica in the rack of member s, and 0 otherwise.
func (t *uniformRun) rackScore(s *memberState, p Partition) int {
	if s.Rack != "" && slices.Contains(t.racks(p), s.Rack) {
		return 1
	}
	return 0
}
