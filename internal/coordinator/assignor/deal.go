package assignor

import (
	"cmp"
	"slices"
)

// deal gives out again the partitions that move to the members of a pool. Each member gets as many as before, so the
// balance stands: first those that it was promised, then those of its rack, then any.
func (t *table) deal(p *pool) {
	seats := slices.SortedFunc(slices.Values(p.seats), func(a, b *seat) int { return a.order - b.order })
	moving := map[Partition]bool{}
	room := map[*seat]int{}
	for _, s := range seats {
		s.has = slices.DeleteFunc(s.has, func(p Partition) bool {
			if !t.moves(s, p) {
				return false
			}
			moving[p] = true
			room[s]++
			return true
		})
	}
	for _, s := range seats {
		for _, promised := range s.Promised {
			if room[s] > 0 && moving[promised] {
				delete(moving, promised)
				room[s]--
				s.has = append(s.has, promised)
			}
		}
	}
	var left []Partition
	for p := range moving {
		left = append(left, p)
	}
	// What has the fewest racks to choose from goes first.
	slices.SortFunc(left, func(a, b Partition) int {
		return cmp.Or(len(t.racks(a))-len(t.racks(b)), int(a.Topic-b.Topic), int(a.Index-b.Index))
	})
	t.dealByRack(left, turns(seats, room))
}

// turns lists each seat as often as it has room, in rounds: a, b, c, a, b. So each gets some of every topic.
func turns(seats []*seat, room map[*seat]int) (all []*seat) {
	for len(seats) > 0 {
		seats = slices.DeleteFunc(seats, func(s *seat) bool { return room[s] == 0 })
		for _, s := range seats {
			room[s]--
			all = append(all, s)
		}
	}
	return all
}

// dealByRack gives one partition to each turn. Of the racks of a partition, that with the most turns left gets it.
func (t *table) dealByRack(partitions []Partition, turns []*seat) {
	waiting := map[string][]int{} // places in turns
	for i, s := range turns {
		if s.Rack != "" {
			waiting[s.Rack] = append(waiting[s.Rack], i)
		}
	}
	var far []Partition
	for _, p := range partitions {
		best := ""
		for _, rack := range t.racks(p) {
			if len(waiting[rack]) > len(waiting[best]) {
				best = rack
			}
		}
		if best == "" {
			far = append(far, p)
			continue
		}
		i := waiting[best][0]
		waiting[best] = waiting[best][1:]
		turns[i].has = append(turns[i].has, p)
		turns[i] = nil
	}
	for _, s := range turns {
		if s != nil {
			s.has, far = append(s.has, far[0]), far[1:]
		}
	}
}
