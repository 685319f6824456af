package assignor

import (
	"cmp"
	"container/heap"
	"encoding/binary"
	"slices"
)

// seat is a member while partitions are given out.
type seat struct {
	*Member
	order int
	has   []Partition // what it gives up first is at the end
	pool  *pool
	place int // in its pool
}

// lighter orders those who take: the least loaded, then who was promised more, which keeps one result close to the last.
func lighter(a, b *seat) bool {
	return cmp.Or(len(a.has)-len(b.has), len(b.Holds)+len(b.Promised)-len(a.Holds)-len(a.Promised), a.order-b.order) < 0
}

// pool is the members with one subscription, as a heap with the lightest first. Most groups have one pool.
type pool struct{ seats []*seat }

// Len implements heap.Interface.
func (p *pool) Len() int { return len(p.seats) }

// Less implements heap.Interface.
func (p *pool) Less(i, j int) bool { return lighter(p.seats[i], p.seats[j]) }

// Swap implements heap.Interface.
func (p *pool) Swap(i, j int) {
	p.seats[i], p.seats[j] = p.seats[j], p.seats[i]
	p.seats[i].place, p.seats[j].place = i, j
}

// Push implements heap.Interface.
func (p *pool) Push(x any) {
	s := x.(*seat)
	s.pool, s.place = p, len(p.seats)
	p.seats = append(p.seats, s)
}

// Pop implements heap.Interface.
func (p *pool) Pop() any {
	last := p.seats[len(p.seats)-1]
	p.seats = p.seats[:len(p.seats)-1]
	return last
}

// table is the state of one run of uniform.
type table struct {
	topics []Topic
	seats  []*seat
	pools  []*pool
	takers [][]*pool // by topic
	// light remembers lightest, by topic, until a partition moves. Most members have nothing to give, and all ask.
	light  map[int32]*seat
	holder [][]*seat // by topic and partition, before the run
}

func assignUniform(g Group) [][]Partition {
	t := newTable(g)
	t.giveFree()
	t.balance()
	for _, p := range t.pools {
		t.deal(p)
	}
	t.balance() // with several pools, dealing may have put a partition where it can move on
	result := make([][]Partition, len(t.seats))
	for i, s := range t.seats {
		result[i] = s.has
	}
	return result
}

// newTable seats every member with what it may keep.
func newTable(g Group) *table {
	t := &table{topics: g.Topics, takers: make([][]*pool, len(g.Topics)), holder: make([][]*seat, len(g.Topics))}
	for i, topic := range g.Topics {
		t.holder[i] = make([]*seat, topic.Partitions)
	}
	pools := map[string]*pool{}
	var key []byte
	for i := range g.Members {
		s := &seat{Member: &g.Members[i], order: i}
		t.seats = append(t.seats, s)
		t.keep(s)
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
				t.takers[topic] = append(t.takers[topic], p)
			}
		}
		heap.Push(p, s)
	}
	return t
}

func (t *table) keep(s *seat) {
	for _, p := range s.Holds {
		_, subscribed := slices.BinarySearch(s.Topics, p.Topic)
		if subscribed && p.Index >= 0 && int(p.Index) < len(t.holder[p.Topic]) && t.holder[p.Topic][p.Index] == nil {
			t.holder[p.Topic][p.Index] = s
			s.has = append(s.has, p)
		}
	}
	// By number first, so that a member gives up some of each topic and not one topic whole.
	slices.SortFunc(s.has, func(a, b Partition) int { return int(cmp.Or(a.Index-b.Index, a.Topic-b.Topic)) })
}

// lightest is the subscriber of a topic that takes its next partition.
func (t *table) lightest(topic int32) *seat {
	var best *seat
	for _, p := range t.takers[topic] {
		if best == nil || lighter(p.seats[0], best) {
			best = p.seats[0]
		}
	}
	return best
}

func (s *seat) take(p Partition) {
	s.has = append(s.has, p)
	heap.Fix(s.pool, s.place)
}

// giveFree gives out what nobody holds, beginning with the topics that have the fewest subscribers to choose from.
func (t *table) giveFree() {
	var order []int32
	subscribers := make([]int, len(t.topics))
	for topic, pools := range t.takers {
		for _, p := range pools {
			subscribers[topic] += len(p.seats)
		}
		if len(pools) > 0 {
			order = append(order, int32(topic))
		}
	}
	slices.SortStableFunc(order, func(a, b int32) int { return subscribers[a] - subscribers[b] })
	for _, topic := range order {
		for index, holder := range t.holder[topic] {
			if holder == nil {
				t.lightest(topic).take(Partition{Topic: topic, Index: int32(index)})
			}
		}
	}
}

// balance moves partitions until none can go to a subscriber with two fewer. The heaviest members give first, one
// partition each, so nobody gives one up that it would have been left.
func (t *table) balance() {
	for moved := true; moved; {
		moved, t.light = false, map[int32]*seat{}
		givers := slices.Clone(t.seats)
		slices.SortStableFunc(givers, func(a, b *seat) int { return len(b.has) - len(a.has) })
		var level []*seat // who has as many as the heaviest that can still give
		for len(level)+len(givers) > 0 {
			for len(givers) > 0 && (len(level) == 0 || len(givers[0].has) >= len(level[0].has)) {
				level, givers = append(level, givers[0]), givers[1:]
			}
			level = slices.DeleteFunc(level, func(s *seat) bool { return !t.shed(s) })
			moved = moved || len(level) > 0
		}
	}
}

// rackChoices is among how many of its partitions a member looks for one in the rack of the taker.
const rackChoices = 64

// shed moves one partition of s to a subscriber that has at least two fewer, if there is any.
func (t *table) shed(s *seat) bool {
	var taker *seat
	at := len(s.has) - 1
	for ; at >= 0; at-- {
		topic := s.has[at].Topic
		if t.light[topic] == nil {
			t.light[topic] = t.lightest(topic)
		}
		if taker = t.light[topic]; len(taker.has)+2 <= len(s.has) {
			break
		}
	}
	if at < 0 {
		return false
	}
	at = t.nearer(s, at, taker)
	p := s.has[at]
	s.has = slices.Delete(s.has, at, at+1)
	heap.Fix(s.pool, s.place)
	taker.take(p)
	clear(t.light)
	return true
}

// nearer is the place of the partition that s gives to taker: at, unless racks speak for another one of its topic.
func (t *table) nearer(s *seat, at int, taker *seat) int {
	if taker.Rack == "" || t.moves(s, s.has[at]) {
		return at
	}
	gain := func(p Partition) int { return t.near(taker, p) - t.near(s, p) }
	best := at
	for i := at - 1; i >= max(0, at-rackChoices); i-- {
		p := s.has[i]
		if (s.pool == taker.pool || p.Topic == s.has[at].Topic) && gain(p) > gain(s.has[best]) {
			best = i
		}
	}
	return best
}

// moves reports whether s would be a new holder of p.
func (t *table) moves(s *seat, p Partition) bool { return t.holder[p.Topic][p.Index] != s }

func (t *table) racks(p Partition) []string {
	if racks := t.topics[p.Topic].Racks; int(p.Index) < len(racks) {
		return racks[p.Index]
	}
	return nil
}

// near is 1 if p has a replica in the rack of s.
func (t *table) near(s *seat, p Partition) int {
	if s.Rack != "" && slices.Contains(t.racks(p), s.Rack) {
		return 1
	}
	return 0
}
