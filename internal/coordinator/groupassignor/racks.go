package groupassignor

import (
	"cmp"
	"slices"
)

// redistribute reshuffles the partitions that are moving to members of the pool p. Each member keeps the same
// partition count, so the balance is preserved. A member first gets the partitions that the previous target
// assignment promised, then partitions with a replica in the member's rack, and then any others.
func (t *uniformRun) redistribute(p *pool) {
	members := slices.SortedFunc(slices.Values(p.members), func(a, b *memberState) int { return a.order - b.order })
	moving := map[Partition]bool{}
	room := map[*memberState]int{}
	for _, s := range members {
		s.assigned = slices.DeleteFunc(s.assigned, func(p Partition) bool {
			if !t.isNewOwner(s, p) {
				return false
			}
			moving[p] = true
			room[s]++
			return true
		})
	}
	for _, s := range members {
		for _, promised := range s.Promised {
			if room[s] > 0 && moving[promised] {
				delete(moving, promised)
				room[s]--
				s.assigned = append(s.assigned, promised)
			}
		}
	}
	var left []Partition
	for p := range moving {
		left = append(left, p)
	}
	// Assign first the partitions whose replicas are in the fewest racks.
	slices.SortFunc(left, func(a, b Partition) int {
		return cmp.Or(len(t.racks(a))-len(t.racks(b)), int(a.Topic-b.Topic), int(a.Index-b.Index))
	})
	t.assignByRack(left, roundRobinSlots(members, room))
}

// roundRobinSlots lists each member m room[m] times, in round-robin order such as a, b, c, a, b. Assigning
// partitions in this order gives each member a part of every topic.
func roundRobinSlots(members []*memberState, room map[*memberState]int) (all []*memberState) {
	for len(members) > 0 {
		members = slices.DeleteFunc(members, func(s *memberState) bool { return room[s] == 0 })
		for _, s := range members {
			room[s]--
			all = append(all, s)
		}
	}
	return all
}

// assignByRack assigns one partition to each entry of `turns`. Among the racks that have a replica of a partition,
// the rack with the most unfilled entries gets the partition. Partitions with no such rack fill the remaining
// entries.
func (t *uniformRun) assignByRack(partitions []Partition, turns []*memberState) {
	waiting := map[string][]int{} // for each rack, the indexes of unfilled entries in turns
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
		turns[i].assigned = append(turns[i].assigned, p)
		turns[i] = nil
	}
	for _, s := range turns {
		if s != nil {
			s.assigned, far = append(s.assigned, far[0]), far[1:]
		}
	}
}
